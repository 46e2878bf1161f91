package vfs

import "path/filepath"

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
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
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
