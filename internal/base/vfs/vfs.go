package vfs

import (
	"io"
	"io/fs"
)

// File is an open file. It is safe for concurrent use, except for Close. It has no current
// position: each read and write specifies an offset.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer

	// Truncate changes the size of the file. If the file grows, the new bytes read as zeros.
	Truncate(size int64) error

	// Sync makes the content and the size of the file survive a power failure. After an error the
	// unsynced data may be lost, even if a second Sync succeeds.
	Sync() error

	// Size is the current size in bytes.
	Size() (int64, error)

	// Name is the path that the file was opened with.
	Name() string

	// Fd is the descriptor for sendfile; ok is false if there is none.
	Fd() (fd uintptr, ok bool)
}

// Lock is a lock file that this process holds.
type Lock interface {
	io.Closer

	// NoteBoot writes a boot id into the lock file. Until then, the file keeps the previous id.
	NoteBoot(id string) error
}

// FS is a file system.
type FS interface {
	// Open opens an existing file for reading only.
	Open(name string) (File, error)

	// OpenWrite opens a file for reading and writing and creates it if it is missing. A new file's
	// directory entry is durable only after SyncDir.
	OpenWrite(name string) (File, error)

	// Reopen opens an existing file for reading and writing.
	Reopen(name string) (File, error)

	// Create is like OpenWrite, but truncates an existing file.
	Create(name string) (File, error)

	// Remove deletes one file or one empty directory.
	Remove(name string) error

	// RemoveAll deletes a tree; a missing one is no error.
	RemoveAll(name string) error

	// Rename moves a file or directory and replaces a file of the new name atomically.
	Rename(oldName, newName string) error

	// MkdirAll creates a directory and its missing parents. It syncs nothing; see MakeDir.
	MkdirAll(name string) error

	// ReadDir returns the entries of a directory, sorted by name.
	ReadDir(name string) ([]fs.DirEntry, error)

	// Stat describes a file.
	Stat(name string) (fs.FileInfo, error)

	// SyncDir makes the creations, renames and removals in a directory durable.
	SyncDir(name string) error

	// Lock takes an exclusive lock on a file without waiting, and creates the file if necessary. It
	// returns a *LockedError if the lock is already held. The lock is released by Close or when the
	// process exits. The file records the last holder; see Owner.
	Lock(name string) (Lock, error)

	// BootID returns an id that changes with each boot of the machine, or "" if the system has
	// none. If the id is unchanged since a file was written, the machine has not lost power, so all
	// writes of an earlier process are readable. They may still be only in the page cache.
	BootID() string

	// FreeBytes returns the space that is available to this process, and the total size, of the
	// file system that contains the named directory.
	FreeBytes(name string) (free, total int64, err error)
}
