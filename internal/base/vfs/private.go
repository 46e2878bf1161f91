package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// CreatePrivate is like FS.Create, but only the owner may read and write the file. It replaces an
// existing file or link, and never changes the target of a link.
func CreatePrivate(fsys FS, name string) (File, error) {
	dir, err := fsys.Stat(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	if _, simulated := dir.(simulatedInfo); simulated {
		return fsys.Create(name) // A simulated file system has no links or permissions.
	}
	// Remove any existing file instead of changing its mode. Another user may already have the file
	// open, and could keep reading it whatever its mode. O_EXCL below makes sure that the file is
	// new, and fails if someone has put a link in its place after the removal.
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	created, err := os.OpenFile(systemPath(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = created.Close() }()
	// Open the file again through fsys, because wrappers of the file system must see the writes and
	// syncs. Another user may have replaced the file since it was created, so check that both
	// descriptors refer to the same file.
	f, err := fsys.Reopen(name)
	if err != nil {
		return nil, err
	}
	if fd, ok := f.Fd(); !ok || !isSameFile(created.Fd(), fd) {
		_ = f.Close()
		return nil, &fs.PathError{Op: "create", Path: name, Err: fs.ErrExist}
	}
	return f, nil
}
