package vfs

import (
	"errors"
	"path/filepath"
)

// WriteFile writes a whole file.
func WriteFile(fsys FS, path string, content []byte, durability Durability) error {
	f, err := fsys.Create(path)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil && durability == Synced {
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
