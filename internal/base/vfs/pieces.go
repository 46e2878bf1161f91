package vfs

// A disk serves its requests more or less in order. The sync of a whole segment queues hundreds of megabytes, and so does its removal
// where freed blocks are discarded. A small sync that a client waits for, such as that of the metadata log, then takes half a second.
// So background work on large files goes to the disk one piece at a time.

const (
	// PieceBytes is the size of a piece that is synced: some milliseconds of a disk's time.
	PieceBytes = 4 << 20
	// RemovalBytes is the size of a piece that is freed. It is larger, because many small truncations raise the latency of producers.
	RemovalBytes = 8 * PieceBytes
)

// Piecewise is a file system that can work on a large file in pieces.
type Piecewise interface {
	// SyncPiece writes the piece at a position, a multiple of PieceBytes, to the disk. It promises nothing, and only leaves less work
	// for File.Sync. An error means the same as an error of File.Sync, and files that were open before report it too.
	SyncPiece(name string, position int64) error

	// RemoveInPieces is Remove for a file.
	RemoveInPieces(name string) error
}

// InPieces returns the Piecewise of a file system, or else one that leaves all work to File.Sync and Remove.
func InPieces(fsys FS) Piecewise {
	if p, ok := fsys.(Piecewise); ok {
		return p
	}
	return atOnce{fsys}
}

type atOnce struct{ fs FS }

func (atOnce) SyncPiece(string, int64) error      { return nil }
func (a atOnce) RemoveInPieces(name string) error { return a.fs.Remove(name) }
