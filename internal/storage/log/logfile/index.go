package logfile

import (
	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logio"
)

// indexFile is what is known about the file of an offset index or a time index. The zero value knows nothing: the next write
// creates the file, or replaces its content.
type indexFile struct {
	Written int  // entries that are in the file
	Exact   bool // the file exists, and ends after them
}

// Holds reports whether the file has so many entries, and nothing else.
func (x *indexFile) Holds(entries int) bool { return x.Exact && x.Written == entries }

// Extend writes the encoded entries that follow the written ones, and ends the file there.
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

// shorten truncates a file if it is longer than size. Asking costs much less than a truncation that changes nothing.
func shorten(f vfs.File, size int64) error {
	if has, err := f.Size(); err != nil || has <= size {
		return err
	}
	return f.Truncate(size)
}
