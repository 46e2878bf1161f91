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

// Secret is the mode of files that contain secrets, and Public is the mode of all other files.
const (
	Secret = 0o600
	Public = 0o644
)

// WriteNew creates a file, and syncs both the file and its directory. It fails if the file exists.
// It does not use vfs.CreateAtomic, whose rename would silently overwrite a file that another
// process has just created.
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

// Replace replaces a file atomically and durably, so a running node reads either the old or the new
// content. The file keeps its mode and owner.
func Replace(file string, text []byte) error {
	old, err := os.Stat(file)
	if err != nil {
		return err
	}
	// The file may contain secrets, so the temporary file is private until it gets the old mode.
	// The random suffix keeps two processes that replace the same file from sharing a temporary
	// file.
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

// CreateWhole atomically creates a directory that only its owner can access. dir must be missing or
// empty. fill writes and syncs the files in a temporary directory, which is then renamed, so dir
// contains either all of the files or none.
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
	defer os.RemoveAll(part) // This does nothing after a successful rename.
	if err := fill(part); err != nil {
		return err
	}
	// Remove fails unless dir is empty, so the keys of an existing cluster are never replaced.
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Rename(part, dir); err != nil {
		return err
	}
	return vfs.SyncAbove(vfs.OS{}, dir)
}
