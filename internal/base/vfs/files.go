package vfs

import (
	"errors"
	"path/filepath"
)

// TmpSuffix is the suffix of files that ReplaceFile has not finished. Code that opens a directory removes such files.
const TmpSuffix = ".tmp"

// ReplaceFile replaces the content of a small file atomically: after a crash of the process it has the old or the new content.
// With sync that is also true after a power failure, and the new content is on disk when ReplaceFile returns.
func ReplaceFile(fsys FS, path string, content []byte, sync bool) error {
	tmp := path + TmpSuffix
	if err := WriteFile(fsys, tmp, content, sync); err != nil {
		return err
	}
	if err := fsys.Rename(tmp, path); err != nil {
		return err
	}
	if !sync {
		return nil
	}
	return fsys.SyncDir(filepath.Dir(path))
}

// WriteFile writes a whole file.
func WriteFile(fsys FS, path string, content []byte, sync bool) error {
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil && sync {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	return err
}

// SmallReader is a file system that reads a small file at less cost than a File has. A start reads several for each partition.
type SmallReader interface {
	// ReadSmall returns the content of a file, or ErrNotSmall.
	ReadSmall(name string) ([]byte, error)
}

// ErrNotSmall says that a file must be read as a File.
var ErrNotSmall = errors.New("not a small file")

// ReadSmall is SmallReader.ReadSmall for any file system.
func ReadSmall(fsys FS, name string) ([]byte, error) {
	if r, ok := fsys.(SmallReader); ok {
		return r.ReadSmall(name)
	}
	return nil, ErrNotSmall
}

// SyncAbove makes a new directory survive a power failure, also if an earlier process has created it and was killed before it
// synced. It stops at a directory that this user may not open, because somebody else has created that one.
func SyncAbove(fsys FS, dir string) {
	for parent := filepath.Dir(dir); parent != dir; dir, parent = parent, filepath.Dir(parent) {
		if fsys.SyncDir(parent) != nil {
			return
		}
	}
}
