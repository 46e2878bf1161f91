package vfs

import (
	"errors"
	"os"
)

// CreatePrivate is Create for a file that only its owner may read and write.
//
// A change of the mode would come too late for another user who has opened the file already. So a file of the operating system is
// replaced by a new one that has the mode from the start.
func CreatePrivate(fsys FS, name string) (File, error) {
	f, err := fsys.Create(name)
	if err != nil {
		return nil, err
	}
	if _, ofSystem := f.Fd(); !ofSystem {
		return f, nil
	}
	if err := errors.Join(f.Close(), fsys.Remove(name)); err != nil {
		return nil, err
	}
	private, err := os.OpenFile(systemPath(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	if err := private.Close(); err != nil {
		return nil, err
	}
	return fsys.Reopen(name)
}
