package logio

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

// maxFileBytes is the largest index, checkpoint or snapshot file that is read into memory.
const maxFileBytes = 1 << 30

// ReadFile reads a whole index, checkpoint or snapshot. A file larger than maxFileBytes counts as
// corrupt.
func ReadFile(fsys vfs.FS, path string) ([]byte, error) {
	b, err := vfs.ReadFile(fsys, path, maxFileBytes)
	if errors.Is(err, vfs.ErrTooLarge) {
		err = fmt.Errorf("%w: %w", record.ErrCorrupt, err)
	}
	return b, err
}

// UpdateFile opens a file for writing, calls do, and closes it.
func UpdateFile(fsys vfs.FS, path string, do func(vfs.File) error) error {
	f, err := fsys.OpenWrite(path)
	if err != nil {
		return err
	}
	err = do(f)
	return cmp.Or(err, f.Close())
}

// SyncFile syncs an existing file. It opens the file for writing, because some systems do not sync
// otherwise.
func SyncFile(fsys vfs.FS, path string) error {
	if SyncsLater(fsys) {
		// The whole disk will be synced later.
		return nil
	}
	return UpdateFile(fsys, path, SyncOpen)
}

// SyncFileIfThere is like SyncFile, but does nothing if the file does not exist.
func SyncFileIfThere(fsys vfs.FS, path string) error {
	if SyncsLater(fsys) || !vfs.Exists(fsys, path) {
		return nil
	}
	return SyncFile(fsys, path)
}

// CutFile sets the size of a file, creating the file if necessary.
func CutFile(fsys vfs.FS, path string, size int64) error {
	return UpdateFile(fsys, path, func(f vfs.File) error { return f.Truncate(size) })
}

// RemoveFile deletes a file. A missing file is not an error.
func RemoveFile(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); err != nil && !IsNotExist(err) {
		return err
	}
	return nil
}

// IsNotExist reports whether err wraps fs.ErrNotExist.
func IsNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// SideBySide is how many logs of one disk are synced at the same time. A sync mostly waits, and a
// network disk or an SSD completes this many in about the time of one.
const SideBySide = 64

// Parallel calls do for 0 to n-1 on at most width goroutines, and waits.
func Parallel(n, width int, do func(i int)) {
	if min(n, width) <= 1 {
		for i := range n {
			do(i)
		}
		return
	}
	var next atomic.Int64
	var wg sync.WaitGroup
	for range min(n, width) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(n); i = next.Add(1) - 1 {
				do(int(i))
			}
		})
	}
	wg.Wait()
}

// NoIdentity is returned by IdentityOf if the file is missing, or if the system provides no file
// ids.
const NoIdentity = "-"

// IdentityOf returns an id of the file at path that no copy of the file shares (see vfs.Identity).
// It returns NoIdentity if the id is unavailable.
func IdentityOf(fsys vfs.FS, path string) string {
	info, err := fsys.Stat(path)
	if err != nil {
		return NoIdentity
	}
	if id := vfs.Identity(info); id != "" {
		return id
	}
	return NoIdentity
}
