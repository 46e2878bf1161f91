package vfs

import (
	"cmp"
	"io"
	"path/filepath"
)

// TmpSuffix is the default suffix of the temporary file that [CreateAtomic] writes. Code that loads
// a directory removes leftover files with this suffix.
const TmpSuffix = ".tmp"

// Durability says which failures a write survives.
type Durability int

const (
	// Synced content survives a power failure.
	Synced Durability = iota
	// Unsynced content survives only a crash of the process. After a power failure the file may
	// have old, partial or no content.
	Unsynced
)

// AtomicOptions are the options of CreateAtomic.
type AtomicOptions struct {
	// Suffix is added to the path to name the temporary file. The default is TmpSuffix.
	Suffix string
	// Prefix, if set, is put before the file name to name the temporary file, and Suffix is unused.
	Prefix string
	// Private lets only the owner read and write the file.
	Private    bool
	Durability Durability
}

// AtomicFile replaces the content of a file atomically. Writes go to a temporary file, which Commit
// renames. A reader therefore sees either the old content or all of the new content, even after a
// restart.
type AtomicFile struct {
	io.Writer

	fs         FS
	file       File // file is nil after Commit or Abort.
	tmp, path  string
	durability Durability
}

// CreateAtomic starts to create or replace a file. The caller must call Commit or Abort, and must
// not have two AtomicFiles for one path at the same time.
func CreateAtomic(fsys FS, path string, o AtomicOptions) (*AtomicFile, error) {
	create := FS.Create
	if o.Private {
		create = CreatePrivate
	}
	tmp := path + cmp.Or(o.Suffix, TmpSuffix)
	if o.Prefix != "" {
		tmp = filepath.Join(filepath.Dir(path), o.Prefix+filepath.Base(path))
	}
	file, err := create(fsys, tmp)
	if err != nil {
		return nil, err
	}
	return &AtomicFile{Writer: io.NewOffsetWriter(file, 0), fs: fsys, file: file, tmp: tmp, path: path, durability: o.Durability}, nil
}

// Commit renames the temporary file to the final path. If the durability is Synced, it also syncs
// the file and its directory. If Commit fails, the path has either the old or the new content.
func (a *AtomicFile) Commit() error { return a.CommitAfter(nil) }

// CommitAfter is like Commit, but calls wait() after syncing the content and before renaming the
// file. If wait() fails, the new content is discarded. The function may be nil.
func (a *AtomicFile) CommitAfter(wait func() error) error {
	var err error
	if a.durability == Synced {
		// The disk may store the rename before the content. Without this sync, a power failure
		// could leave an empty file under the final name.
		err = a.file.Sync()
	}
	if err == nil && wait != nil {
		err = wait()
	}
	err = cmp.Or(err, a.file.Close())
	a.file = nil
	if err == nil {
		err = a.fs.Rename(a.tmp, a.path)
	}
	if err != nil {
		_ = a.fs.Remove(a.tmp) // If the file stays, the next attempt replaces it.
		return err
	}
	if a.durability == Unsynced {
		return nil
	}
	// Sync the directory to make the rename durable.
	return a.fs.SyncDir(filepath.Dir(a.path))
}

// Abort discards the new content. After Commit it does nothing, so callers can defer it.
func (a *AtomicFile) Abort() {
	if a.file != nil {
		_ = a.file.Close()
		_ = a.fs.Remove(a.tmp) // If the file stays, the next attempt replaces it.
		a.file = nil
	}
}

// ReplaceFile creates or replaces a file atomically, with content that fits in memory.
func ReplaceFile(fsys FS, path string, content []byte, durability Durability) error {
	file, err := CreateAtomic(fsys, path, AtomicOptions{Durability: durability})
	if err != nil {
		return err
	}
	defer file.Abort()
	if _, err := file.Write(content); err != nil {
		return err
	}
	return file.Commit()
}
