package log

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/vfs"
)

// maxFileBytes is the largest index, checkpoint or snapshot file that is read into memory.
const maxFileBytes = 1 << 30

// readFile reads a whole small file.
func readFile(fsys vfs.FS, path string) ([]byte, error) {
	if b, err := vfs.ReadSmall(fsys, path); !errors.Is(err, vfs.ErrNotSmall) {
		return b, err
	}
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > maxFileBytes {
		return nil, corrupt(path, "a size of %d bytes is too large for this kind of file", size)
	}
	b := make([]byte, size)
	n, err := f.ReadAt(b, 0)
	if err == io.EOF {
		err = nil
	}
	return b[:n], err
}

// updateFile opens a file for writing, calls do, and closes it.
func updateFile(fsys vfs.FS, path string, do func(vfs.File) error) error {
	f, err := fsys.OpenWrite(path)
	if err != nil {
		return err
	}
	err = do(f)
	cerr := f.Close()
	if err == nil {
		err = cerr
	}
	return err
}

// syncFile syncs an existing file. It opens the file for writing, because some systems do not sync otherwise.
func syncFile(fsys vfs.FS, path string) error {
	if syncsLater(fsys) {
		return nil // without opening it
	}
	return updateFile(fsys, path, syncOpen)
}

func syncFileIfThere(fsys vfs.FS, path string) error {
	if syncsLater(fsys) || !exists(fsys, path) {
		return nil
	}
	return syncFile(fsys, path)
}

func cutFile(fsys vfs.FS, path string, size int64) error {
	return updateFile(fsys, path, func(f vfs.File) error { return f.Truncate(size) })
}

// removeFile deletes a file; a missing one is no error.
func removeFile(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); err != nil && !isNotExist(err) {
		return err
	}
	return nil
}

func exists(fsys vfs.FS, path string) bool {
	_, err := fsys.Stat(path)
	return err == nil
}

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// makeDir creates a directory and its parents, and syncs their names.
func makeDir(fsys vfs.FS, path string) error {
	if exists(fsys, path) {
		return nil
	}
	parent := filepath.Dir(path)
	if parent != path {
		if err := makeDir(fsys, parent); err != nil {
			return err
		}
	}
	if err := fsys.MkdirAll(path); err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}
