package vfs

// Disk syncs all files on one disk with a single call. For many small files this is much faster
// than an fsync for each. A file system that supports this has the method
//
//	OpenDisk(name string) (Disk, error)
type Disk interface {
	// Sync syncs all files of the disk. It also reports write errors that have occurred since the
	// disk was opened.
	Sync() error

	// Reliable reports whether Sync is certain to return write errors. If not, the caller must sync
	// each file afterwards to learn of errors. That is fast, because Sync has already written the
	// data.
	Reliable() bool

	Close() error
}
