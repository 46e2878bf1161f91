package objstore

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/vfs"
)

const (
	// Swap tries to take the lock every lockRetry, and gives up after lockTimeout.
	lockRetry   = 5 * time.Millisecond
	lockTimeout = 30 * time.Second
	// createTries limits the attempts to create a file whose empty parent directory is being
	// removed concurrently.
	createTries = 10
)

func (d *directory) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	path, err := d.pathOf(key)
	if err != nil {
		return err
	}
	put := func(content io.Reader) error {
		if err := d.prepareRoot(); err != nil {
			return err
		}
		return d.write(ctx, path, content)
	}
	// The goroutine that writes the file may still run after Put returns, and must not read from
	// body then. A body in memory is lent to it, which saves a copy. Any other may hang in a read,
	// so it is passed through a pipe.
	if loan, isInMemory := Lend(body, size); isInMemory {
		defer loan.End()
		return d.explain("writing", key, await(ctx, d.start(ctx, func() error { return put(loan.Reader()) })))
	}
	source, sink := io.Pipe()
	stop := context.AfterFunc(ctx, func() { source.CloseWithError(context.Cause(ctx)) })
	defer stop()
	result := d.start(ctx, func() error {
		defer func() { _ = source.Close() }()
		return put(source)
	})
	_, err = d.copy(sink, Sized(body, size))
	sink.CloseWithError(err)
	return d.explain("writing", key, await(ctx, result))
}

// prepareRoot checks the root before a write, and creates the lock file if it does not exist.
func (d *directory) prepareRoot() error {
	if err := d.checkRoot(); err != nil {
		return err
	}
	if d.seenLock.Load() {
		return nil
	}
	file, err := d.fs.OpenWrite(filepath.Join(d.root, lockName))
	if err != nil {
		return err
	}
	if err := file.Close(); err != nil {
		return err
	}
	if err := d.fs.SyncDir(d.root); err != nil {
		return err
	}
	if err := vfs.SyncAbove(d.fs, d.root); err != nil {
		return err
	}
	d.seenLock.Store(true)
	return nil
}

// write stores a file under a temporary name, and renames it when it is complete and on disk.
//
// It does not use vfs.AtomicFile, whose Commit returns the same ErrNotExist in two cases that must
// be told apart:
//   - The upload was aborted before the rename.
//   - The object was stored, and then deleted together with its directory.
func (d *directory) write(ctx context.Context, path string, content io.Reader) error {
	upload := path + uploadInfix + rand.Text()[:16]
	file, err := d.create(upload)
	if err != nil {
		return err
	}
	_, err = d.copy(io.NewOffsetWriter(file, 0), content)
	if err == nil {
		err = file.Sync()
	}
	// Check ctx just before the rename. The sync or the close may have hung until after the caller
	// gave up, and a late rename could replace a newer object.
	closeErr := file.Close()
	err = cmp.Or(context.Cause(ctx), err, closeErr)
	if err == nil {
		err = d.fs.Rename(upload, path)
	}
	if err != nil {
		_ = d.fs.Remove(upload)
		d.removeEmpty(filepath.Dir(path))
		return err
	}
	// Sync every directory up to the root, and not only the directories that this call has created.
	// A concurrent writer may have created a parent and not synced it yet, and a power failure
	// would lose the object with that parent.
	for dir := filepath.Dir(path); ; dir = filepath.Dir(dir) {
		// A directory is only missing if the object has been deleted already.
		err := d.fs.SyncDir(dir)
		if err != nil && !isMissing(err) {
			return err
		}
		if dir == d.root {
			return d.checkRoot()
		}
	}
}

// create creates a file and its parent directories. It retries, because a concurrent deletion, by
// gregor or by Aiven's tiered storage plugin, may remove the directories while they are empty.
func (d *directory) create(path string) (vfs.File, error) {
	for try := 1; ; try++ {
		var file vfs.File
		err := d.fs.MkdirAll(filepath.Dir(path))
		if err == nil {
			file, err = d.fs.Create(path)
		}
		// MkdirAll can fail with ErrExist if the directory is created and removed again
		// concurrently.
		raced := errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrExist)
		if !raced || try == createTries {
			return file, err
		}
	}
}

// removeEmpty removes dir and its parents for as long as they are empty. It never removes the root.
func (d *directory) removeEmpty(dir string) {
	for ; dir != d.root; dir = filepath.Dir(dir) {
		// Check the entry's type first, because Remove would also delete a symbolic link to a
		// directory.
		if !d.isEmptyDirectory(dir) || d.fs.Remove(dir) != nil {
			return
		}
	}
}

func (d *directory) isEmptyDirectory(dir string) bool {
	entries, err := d.fs.ReadDir(dir)
	if err != nil || len(entries) > 0 {
		return false
	}
	siblings, err := d.fs.ReadDir(filepath.Dir(dir))
	isDir := func(entry fs.DirEntry) bool { return entry.Name() == filepath.Base(dir) && entry.IsDir() }
	return err == nil && slices.ContainsFunc(siblings, isDir)
}

func (d *directory) Delete(ctx context.Context, keys ...string) error {
	var paths []string
	for _, key := range keys {
		path, err := d.pathOf(key)
		if err != nil {
			return err
		}
		paths = append(paths, path)
	}
	if len(paths) == 0 {
		return nil
	}
	return d.explain("deleting", keys[0], d.call(ctx, func() error { return d.remove(ctx, paths) }))
}

// remove deletes files and syncs their directories. Without the sync, a file could reappear after a
// power failure. It would then stay forever, because the caller considers it deleted.
func (d *directory) remove(ctx context.Context, paths []string) error {
	dirs := map[string]bool{}
	for _, path := range paths {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		info, err := d.fs.Stat(path)
		if err == nil && !info.IsDir() {
			err = d.fs.Remove(path)
		}
		if err != nil && !isMissing(err) {
			return err
		}
		dirs[filepath.Dir(path)] = true
	}
	for dir := range dirs {
		err := d.fs.SyncDir(dir)
		if err != nil && !isMissing(err) {
			return err
		}
		d.removeEmpty(dir)
	}
	return d.checkRoot()
}

func (d *directory) Swap(ctx context.Context, key string, content []byte, version string) error {
	path, err := d.pathOf(key)
	if err != nil {
		return err
	}
	content = bytes.Clone(content)
	err = await(ctx, d.start(ctx, func() error {
		if err := d.prepareRoot(); err != nil {
			return err
		}
		lock, err := d.lock(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = lock.Close() }()
		current := ""
		old, err := d.readSmall(path)
		if err == nil {
			current = VersionOf(old)
		} else if !errors.Is(err, ErrNotFound) {
			return err
		}
		if current != version {
			return ErrChanged
		}
		return d.write(ctx, path, bytes.NewReader(content))
	}))
	return d.explain("writing", key, err)
}

// lock waits for the lock that makes a Swap atomic among all processes.
func (d *directory) lock(ctx context.Context) (vfs.Lock, error) {
	deadline := time.Now().Add(lockTimeout)
	for {
		lock, err := d.fs.Lock(filepath.Join(d.root, lockName))
		var locked *vfs.LockedError
		if !errors.As(err, &locked) || time.Now().After(deadline) {
			return lock, err
		}
		if !clock.Sleep(ctx, lockRetry) {
			return nil, context.Cause(ctx)
		}
	}
}

// AbortUploads implements Store by removing the temporary upload files that were last modified
// before the given time.
func (d *directory) AbortUploads(ctx context.Context, prefix string, before time.Time) (int, error) {
	var paths []string
	err := d.walk(ctx, prefix, func(file Object) bool {
		if strings.Contains(file.Key, uploadInfix) && file.Modified.Before(before) {
			paths = append(paths, filepath.Join(d.root, filepath.FromSlash(file.Key)))
		}
		return true
	})
	if err == nil && len(paths) > 0 {
		err = d.call(ctx, func() error { return d.remove(ctx, paths) })
	}
	if err != nil {
		return 0, d.explain("removing unfinished uploads below", prefix, err)
	}
	return len(paths), nil
}
