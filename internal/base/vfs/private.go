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
	// An existing file cannot be reused: another user may have opened it already, and a change of
	// the mode would not take that descriptor away. O_EXCL makes sure that the file is new, and
	// fails if a link has appeared since the removal.
	if err := fsys.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	created, err := os.OpenFile(systemPath(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() { _ = created.Close() }()
	// Open the file again through fsys, whose wrappers must see the writes and syncs. A user who
	// may write to the directory can put another file under the name in between, so compare the
	// two.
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
