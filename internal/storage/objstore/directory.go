package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"gregor/internal/base/vfs"
)

const (
	// lockName is the name of the lock file in the store's root directory. [directory.Swap] locks
	// it. If the file disappears, the store's file system has probably been unmounted.
	lockName = ".gregor-lock"
	// uploadInfix is in the name of a file that is still being written: <name of the
	// object><uploadInfix><random text>.
	uploadInfix = ".gregor-upload-"

	// maxDirectoryCalls limits the number of concurrent file system calls, because each call that
	// hangs occupies a thread.
	maxDirectoryCalls = 1024
	// copyBytes is how much is read or written at a time.
	copyBytes = 256 << 10
)

// directory is a Store that keeps each object in a file, whose path below the root is the key.
// Several processes may share the directory, even over NFS.
type directory struct {
	fs       vfs.FS
	root     string
	calls    chan struct{} // calls is a semaphore that limits concurrent file system calls.
	buffers  sync.Pool     // buffers holds values of type *[copyBytes]byte.
	seenLock atomic.Bool   // seenLock is set once the lock file has been seen in the root.
}

// OpenDirectory returns a Store in the directory root, without accessing it. The store never
// creates its root. A missing root most likely means that a file system is not mounted, and the
// next mount would hide any objects written meanwhile.
func OpenDirectory(fsys vfs.FS, root string) (Store, error) {
	if root == "" {
		return nil, errors.New("the store has no directory")
	}
	return &directory{fs: fsys, root: filepath.Clean(root), calls: make(chan struct{}, maxDirectoryCalls)}, nil
}

func (d *directory) String() string { return "the directory " + d.root }

func (d *directory) Close() error { return nil }

// pathOf returns the file path of a key. It refuses keys that would lead outside the root, or name
// the same file as another key.
func (d *directory) pathOf(key string) (string, error) {
	if err := CheckKey(key); err != nil {
		return "", err
	}
	namesDriveOrStream := runtime.GOOS == "windows" && strings.Contains(key, ":")
	if !fs.ValidPath(key) || strings.Contains(key, `\`) || namesDriveOrStream || isOwnFile(key) {
		return "", fmt.Errorf("%w: the key %q is not a valid file name below %s", ErrRefused, key, d.root)
	}
	return filepath.Join(d.root, filepath.FromSlash(key)), nil
}

func isOwnFile(key string) bool { return key == lockName || strings.Contains(key, uploadInfix) }

// checkRoot fails if the root is missing, or has become an empty mount point. Without this check,
// every object would seem lost after an unmount, and every deletion would seem to succeed.
func (d *directory) checkRoot() error {
	seen := d.seenLock.Load()
	_, err := d.fs.Stat(filepath.Join(d.root, lockName))
	if err == nil {
		d.seenLock.Store(true)
		return nil
	}
	if !isMissing(err) {
		return err
	}
	info, err := d.fs.Stat(d.root)
	switch {
	case isMissing(err):
		return fmt.Errorf("%w: the directory does not exist; mount its file system, or create it if the store is new", ErrRefused)
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%w: it is a file, not a directory", ErrRefused)
	case seen:
		return fmt.Errorf("%w: its file %s has gone, so its file system is probably no longer mounted; "+
			"mount it, or create that file if the directory was emptied on purpose", ErrRefused, lockName)
	}
	return nil
}

// isMissing reports whether err means that a path does not exist, including the case that a parent
// in the path is a file.
func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

// start runs work on a new goroutine, and returns a channel for its result. A call to a network
// file system can hang forever and cannot be interrupted, so the caller must be able to stop
// waiting when its context ends.
func (d *directory) start(ctx context.Context, work func() error) <-chan error {
	result := make(chan error, 1)
	if ctx.Err() != nil {
		result <- context.Cause(ctx)
		return result
	}
	select {
	case d.calls <- struct{}{}:
	case <-ctx.Done():
		result <- context.Cause(ctx)
		return result
	}
	go func() {
		defer func() { <-d.calls }()
		result <- work()
	}()
	return result
}

// await waits for the result of a file system call that runs on another goroutine. It gives up when
// ctx ends.
func await(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// call checks that the store's root directory still exists, and runs the work function on another
// goroutine. It waits until the function returns or ctx ends. So after an error the function may
// still be running, and the caller must not read the variables that it sets.
func (d *directory) call(ctx context.Context, work func() error) error {
	return await(ctx, d.start(ctx, func() error {
		if err := d.checkRoot(); err != nil {
			return err
		}
		return work()
	}))
}

// copy is like io.Copy, but uses a large pooled buffer.
func (d *directory) copy(sink io.Writer, source io.Reader) (int64, error) {
	buffer, ok := d.buffers.Get().(*[copyBytes]byte)
	if !ok {
		buffer = new([copyBytes]byte)
	}
	defer d.buffers.Put(buffer)
	return io.CopyBuffer(sink, source, buffer[:])
}

// explain adds the action and the key to an error. If only an operator can fix the error, such as a
// missing permission, the result also matches [ErrRefused].
func (d *directory) explain(action, key string, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) || vfs.IsBadName(err) {
		err = fmt.Errorf("%w: %w", ErrRefused, err)
	}
	return fmt.Errorf("%s %q in %s: %w", action, key, d, err)
}
