package vfs

// Background work on large files goes to the disk one piece at a time, because a disk serves its
// requests roughly in order. Syncing a whole segment would queue hundreds of megabytes. Removing a
// segment has the same effect if the file system discards freed blocks. A small sync that a client
// waits for, such as that of the metadata log, would spend half a second in this queue.

const (
	// PieceBytes is the amount that one SyncPiece writes. It occupies a disk for a few
	// milliseconds.
	PieceBytes = 4 << 20
	// RemovalBytes is the amount that RemoveInPieces frees at a time. It is larger than PieceBytes,
	// because many small truncations raise the latency of producers.
	RemovalBytes = 8 * PieceBytes
)

// Piecewise is a file system that can work on a large file in pieces.
type Piecewise interface {
	// SyncPiece writes one piece of a file to the disk. The piece is PieceBytes long and starts at
	// position, which must be a multiple of PieceBytes. The call guarantees no durability, and only
	// reduces the work of a later File.Sync.
	//
	// Treat an error like an error of File.Sync. SyncPiece does not hide the failure from handles
	// that were already open: their next Sync reports it too.
	SyncPiece(name string, position int64) error

	// RemoveInPieces is like Remove, but frees the space of a large file gradually.
	RemoveInPieces(name string) error
}

// InPieces returns fsys if it implements Piecewise. Otherwise it returns a fallback whose SyncPiece
// does nothing, and which removes a file all at once.
func InPieces(fsys FS) Piecewise {
	if p, ok := fsys.(Piecewise); ok {
		return p
	}
	return atOnce{fsys}
}

type atOnce struct{ fs FS }

func (atOnce) SyncPiece(string, int64) error      { return nil }
func (a atOnce) RemoveInPieces(name string) error { return a.fs.Remove(name) }
