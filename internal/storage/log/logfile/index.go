package logfile

import (
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// indexFile tracks how much of an offset index or time index has been written to its file. With the
// zero value, the next write creates or overwrites the file.
type indexFile struct {
	Written int  // Written is the number of entries in the file.
	Exact   bool // Exact is true if the file exists, and ends after the written entries.
}

// Holds reports whether the file contains exactly the given number of entries.
func (x *indexFile) Holds(entries int) bool { return x.Exact && x.Written == entries }

// Extend writes the encoded entries b after the entries that are already written, and truncates the
// file after them.
func (x *indexFile) Extend(fsys vfs.FS, path string, b []byte, entrySize int, sync bool) error {
	at := int64(x.Written * entrySize)
	err := logio.UpdateFile(fsys, path, func(f vfs.File) error {
		if len(b) > 0 {
			if _, err := f.WriteAt(b, at); err != nil {
				return err
			}
		}
		if err := shorten(f, at+int64(len(b))); err != nil || !sync {
			return err
		}
		return f.Sync()
	})
	x.Exact = err == nil
	if err == nil {
		x.Written += len(b) / entrySize
	}
	return err
}

// shorten truncates a file if it is longer than size. Checking the size first is much cheaper than
// a needless truncation.
func shorten(f vfs.File, size int64) error {
	if has, err := f.Size(); err != nil || has <= size {
		return err
	}
	return f.Truncate(size)
}
