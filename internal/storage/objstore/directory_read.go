package objstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
)

func (d *directory) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	path, err := d.pathOf(key)
	if err != nil {
		return nil, err
	}
	if err := CheckRange(offset, length); err != nil {
		return nil, err
	}
	body, sink := io.Pipe()
	stop := context.AfterFunc(ctx, func() { sink.CloseWithError(context.Cause(ctx)) })
	opened := make(chan error, 1)
	d.start(ctx, func() error {
		defer stop()
		file, size, err := d.open(path)
		opened <- err
		if err != nil {
			return err
		}
		rest := max(size-offset, 0)
		if length >= 0 {
			rest = min(rest, length)
		}
		err = d.copyRange(sink, file, offset, rest)
		_ = file.Close()
		return sink.CloseWithError(d.explain("reading", key, err))
	})
	if err := await(ctx, opened); err != nil {
		return nil, d.explain("reading", key, err)
	}
	return body, nil
}

// open opens the file of an object, and returns its size.
func (d *directory) open(path string) (vfs.File, int64, error) {
	info, err := d.fs.Stat(path)
	if err != nil && !isMissing(err) {
		return nil, 0, err
	}
	// The file may seem to be missing only because the store's root directory was unmounted. Check
	// the root after the file, because an earlier check would miss an unmount between the two
	// steps.
	if err := d.checkRoot(); err != nil {
		return nil, 0, err
	}
	if err != nil || !info.Mode().IsRegular() {
		return nil, 0, ErrNotFound
	}
	file, err := d.fs.Open(path)
	if isMissing(err) {
		return nil, 0, ErrNotFound
	}
	if err != nil {
		return nil, 0, err
	}
	size, err := file.Size()
	if err != nil {
		_ = file.Close()
		return nil, 0, err
	}
	return file, size, nil
}

// copyRange copies length bytes from file to sink, starting at offset. It fails if the file ends
// early.
func (d *directory) copyRange(sink io.Writer, file vfs.File, offset, length int64) error {
	copied, err := d.copy(sink, io.NewSectionReader(file, offset, length))
	if err == nil && copied < length {
		return fmt.Errorf("the file has become shorter: %d of %d bytes were read", copied, length)
	}
	return err
}

func (d *directory) Load(ctx context.Context, key string) ([]byte, string, error) {
	path, err := d.pathOf(key)
	if err != nil {
		return nil, "", err
	}
	var content []byte
	err = d.call(ctx, func() (err error) {
		content, err = d.readSmall(path)
		return err
	})
	if err != nil {
		return nil, "", d.explain("reading", key, err)
	}
	return content, VersionOf(content), nil
}

func (d *directory) readSmall(path string) ([]byte, error) {
	file, size, err := d.open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return ReadSmall(io.NewSectionReader(file, 0, size))
}

func (d *directory) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		err := d.walk(ctx, prefix, func(file Object) bool {
			return file.Key <= after || isOwnFile(file.Key) || yield(file, nil)
		})
		if err != nil {
			yield(Object{}, d.explain("listing", prefix, err))
		}
	}
}

// walk calls visit for each file whose key begins with prefix, in key order, until visit returns
// false. It builds paths only from directory entries, so a prefix such as "../" cannot escape the
// root.
func (d *directory) walk(ctx context.Context, prefix string, visit func(Object) bool) error {
	// The top of the stack is the next entry in key order. A directory's key ends with '/', and the
	// root's key is empty.
	stack := []Object{{}}
	for len(stack) > 0 {
		next := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if next.Key != "" && !strings.HasSuffix(next.Key, "/") {
			if !visit(next) {
				return nil
			}
			continue
		}
		var entries []Object
		err := d.call(ctx, func() (err error) {
			entries, err = d.readDir(next.Key, prefix)
			return err
		})
		if err != nil {
			return err
		}
		slices.SortFunc(entries, func(a, b Object) int { return strings.Compare(b.Key, a.Key) })
		stack = append(stack, entries...)
	}
	return nil
}

// readDir lists one directory. It returns the files whose object keys begin with prefix, and the
// subdirectories that could contain matching files.
func (d *directory) readDir(dirKey, prefix string) ([]Object, error) {
	dir := filepath.Join(d.root, filepath.FromSlash(dirKey))
	entries, err := d.fs.ReadDir(dir)
	if isMissing(err) {
		return nil, d.checkRoot()
	}
	// The root of a file system has this directory, which only the superuser may read.
	if dirKey == "lost+found/" && errors.Is(err, fs.ErrPermission) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var objects []Object
	for _, entry := range entries {
		key := dirKey + entry.Name()
		if !strings.HasPrefix(key, prefix) && !strings.HasPrefix(prefix, key+"/") {
			continue
		}
		info, err := d.fs.Stat(filepath.Join(dir, entry.Name()))
		switch {
		case isMissing(err): // The entry was deleted after ReadDir.
		case err != nil:
			return nil, err
		case info.IsDir():
			objects = append(objects, Object{Key: key + "/"})
		case info.Mode().IsRegular() && strings.HasPrefix(key, prefix):
			objects = append(objects, Object{Key: key, Size: info.Size(), Modified: info.ModTime()})
		}
	}
	return objects, nil
}
