package clusterdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// The modes of files with secrets, and of others.
const (
	Secret = 0o600
	Public = 0o644
)

// WriteNew writes a file that must not exist yet.
func WriteNew(file string, text []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists already; nothing was changed", file)
	}
	if err != nil {
		return err
	}
	if err := writeAndClose(f, text); err != nil {
		return errors.Join(err, os.Remove(file))
	}
	return vfs.OS{}.SyncDir(filepath.Dir(file))
}

// Replace puts a new file in the place of an old one, in one step, so that a node that reads it meanwhile gets one of the two. Mode and
// owner stay.
func Replace(file string, text []byte) error {
	old, err := os.Stat(file)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails after the rename, as it should
	err = writeAndClose(f, text)
	if err == nil {
		err = os.Chmod(f.Name(), old.Mode().Perm())
	}
	if err == nil {
		err = keepOwner(f.Name(), old)
	}
	if err != nil {
		return err
	}
	return rename(f.Name(), file)
}

// CreateWhole makes a directory that is missing or empty, only for its owner. Afterwards it has all that fill writes, or nothing.
func CreateWhole(dir string, fill func(dir string) error) error {
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	part, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".*.tmp")
	if err != nil {
		return err
	}
	defer os.RemoveAll(part) // nothing is there after the rename
	if err := fill(part); err != nil {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return rename(part, dir)
}

func writeAndClose(f *os.File, text []byte) error {
	_, err := f.Write(text)
	return cmp.Or(err, f.Sync(), f.Close())
}

func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(to))
}
