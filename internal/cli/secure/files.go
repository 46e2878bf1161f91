package secure

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// The modes of files with secrets, and of others.
const (
	secret = 0o600
	public = 0o644
)

// writeNew writes a file that must not exist yet.
func writeNew(file string, text []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists already; nothing was changed", file)
	}
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	return err
}

// replace puts a new file in the place of an old one, in one step, so that a node that reads it meanwhile gets one of the two. Mode and
// owner stay.
func replace(file string, text []byte) error {
	old, err := os.Stat(file)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*.tmp")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name()) // fails after the rename, as it should
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	closeErr := f.Close()
	if err == nil {
		err = closeErr
	}
	if err == nil {
		err = os.Chmod(f.Name(), old.Mode().Perm())
	}
	if err == nil {
		err = keepOwner(f.Name(), old)
	}
	if err != nil {
		return err
	}
	return os.Rename(f.Name(), file)
}
