package growth

import (
	"bytes"

	"gregor/internal/base/vfs"
)

// unsynced is a file system that ignores syncs. vfstest.Mem copies the whole file or directory on
// each sync, so the code under test would seem to get more expensive as its data grows.
type unsynced struct{ vfs.FS }

func (unsynced) SyncDir(string) error { return nil }

func (d unsynced) Create(name string) (vfs.File, error)    { return withoutSync(d.FS.Create(name)) }
func (d unsynced) OpenWrite(name string) (vfs.File, error) { return withoutSync(d.FS.OpenWrite(name)) }
func (d unsynced) Reopen(name string) (vfs.File, error)    { return withoutSync(d.FS.Reopen(name)) }

type unsyncedFile struct{ vfs.File }

func (unsyncedFile) Sync() error { return nil }

// WriteAt extends the file sparsely instead of writing the zeros with which a log preallocates
// space. Real zeros would later be overwritten, and vfstest.Mem copies the whole file for each
// overwrite.
func (f unsyncedFile) WriteAt(p []byte, off int64) (int, error) {
	size, err := f.Size()
	if err == nil && off >= size && bytes.Count(p, []byte{0}) == len(p) {
		return len(p), f.Truncate(off + int64(len(p)))
	}
	return f.File.WriteAt(p, off)
}

func withoutSync(f vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return unsyncedFile{f}, nil
}
