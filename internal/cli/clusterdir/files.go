package clusterdir

import (
	"cmp"
	"crypto/rand"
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
	_, err = f.Write(text)
	if err := cmp.Or(err, f.Sync(), f.Close()); err != nil {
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
	// The file may contain secrets, so the temporary file is private until it gets the old mode. The
	// random suffix keeps two processes that replace the same file from sharing a temporary file.
	suffix := "." + rand.Text() + vfs.TmpSuffix
	f, err := vfs.CreateAtomic(vfs.OS{}, file, vfs.AtomicOptions{Suffix: suffix, Private: true})
	if err != nil {
		return err
	}
	defer f.Abort()
	if _, err := f.Write(text); err != nil {
		return err
	}
	if err := os.Chmod(file+suffix, old.Mode().Perm()); err != nil {
		return err
	}
	if err := keepOwner(file+suffix, old); err != nil {
		return err
	}
	return f.Commit()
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
	if err := os.Rename(part, dir); err != nil {
		return err
	}
	return vfs.OS{}.SyncDir(filepath.Dir(dir))
}
