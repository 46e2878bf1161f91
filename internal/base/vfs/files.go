package vfs

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"syscall"
)

// ErrTooLarge is wrapped by the error of ReadFile if the file exceeds the caller's limit.
var ErrTooLarge = errors.New("too large for this kind of file")

// ReadFile returns the content of a file. It returns an error that wraps ErrTooLarge if the file is
// larger than maxBytes, so that a damaged file cannot exhaust the memory.
func ReadFile(fsys FS, path string, maxBytes int64) ([]byte, error) {
	content, err := ReadSmall(fsys, path)
	if !errors.Is(err, ErrNotSmall) && int64(len(content)) <= maxBytes {
		return content, err
	}
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > maxBytes {
		return nil, fmt.Errorf("%s: a size of %d bytes is %w", path, size, ErrTooLarge)
	}
	content = make([]byte, size)
	n, err := f.ReadAt(content, 0)
	if err == io.EOF {
		err = nil // The file has shrunk since the call of Size.
	}
	return content[:n], err
}

// Exists reports whether Stat succeeds for path. It also returns false after an I/O or permission
// error, so a caller that must be sure that a file is absent calls Stat itself.
func Exists(fsys FS, path string) bool {
	_, err := fsys.Stat(path)
	return err == nil
}

// MakeDir creates dir and its missing parents, and syncs the parent of each directory that it
// creates. It syncs nothing if dir exists; see SyncAbove for that case.
func MakeDir(fsys FS, dir string) error {
	dir = filepath.Clean(dir) // With a trailing slash, Dir would not return the parent.
	parent := filepath.Dir(dir)
	if _, err := fsys.Stat(dir); !errors.Is(err, fs.ErrNotExist) || parent == dir {
		return err
	}
	if err := MakeDir(fsys, parent); err != nil {
		return err
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}

// WriteFile creates or overwrites a file in place. Unlike ReplaceFile it is not atomic, and does
// not sync the directory.
func WriteFile(fsys FS, path string, content []byte, durability Durability) error {
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil && durability == Synced {
		err = f.Sync()
	}
	return cmp.Or(err, f.Close())
}

// SmallReader is implemented by file systems that can read a small file more cheaply than through a
// File. This matters at startup, when a broker reads several small files for each partition.
type SmallReader interface {
	// ReadSmall returns the content of a file, or ErrNotSmall.
	ReadSmall(name string) ([]byte, error)
}

// ErrNotSmall means that ReadSmall cannot read a file, so the caller must use Open.
var ErrNotSmall = errors.New("not a small file")

// ReadSmall reads a small file through fsys if fsys is a SmallReader. Otherwise it returns
// ErrNotSmall.
func ReadSmall(fsys FS, name string) ([]byte, error) {
	if r, ok := fsys.(SmallReader); ok {
		return r.ReadSmall(name)
	}
	return nil, ErrNotSmall
}

// SyncAbove syncs all ancestors of dir, so that dir survives a power failure. This is needed even
// if dir already existed: an earlier process may have created it, and been killed before the sync.
//
// SyncAbove stops without an error at an ancestor in which the earlier process cannot have created
// anything:
//   - This user lacks permission to open the ancestor.
//   - Its file system is read-only or cannot sync, such as a container's image.
func SyncAbove(fsys FS, dir string) error {
	for dir = filepath.Clean(dir); filepath.Dir(dir) != dir; dir = filepath.Dir(dir) {
		switch err := fsys.SyncDir(filepath.Dir(dir)); {
		case errors.Is(err, fs.ErrPermission), errors.Is(err, errors.ErrUnsupported),
			errors.Is(err, syscall.EROFS), errors.Is(err, syscall.EINVAL):
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}
