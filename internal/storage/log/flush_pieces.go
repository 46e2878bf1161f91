package log

import (
	"context"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// syncInPieces writes the sealed segments below upTo from the page cache to the disk. It works in
// small pieces, so that other syncs on the disk are not stalled; see vfs.Piecewise. It holds no
// lock of the log, so it does not block a flush that a client waits for.
//
// The caller must then call Flush, which has little left to write, to advance the recovery point.
func (l *Log) syncInPieces(ctx context.Context, upTo int64) error {
	list := *l.segments.Load()
	for i := max(floor(list, l.RecoveryPoint()), 0); i+1 < len(list) && list[i].base < upTo; i++ {
		end := list[i+1].base
		wanted := func() bool { return ctx.Err() == nil && l.RecoveryPoint() < end }
		if err := list[i].syncInPieces(wanted); err != nil {
			return l.syncFailed(logio.SyncFailure(err))
		}
	}
	return nil
}

// syncInPieces syncs the segment file in pieces of vfs.PieceBytes, and leaves the last piece to the
// next flush. It stops early if the callback returns false or the segment is deleted.
func (s *segment) syncInPieces(wanted func() bool) error {
	for position := int64(0); position+vfs.PieceBytes < s.size.Load() && wanted(); position += vfs.PieceBytes {
		if more, err := s.syncPiece(position); !more {
			return err
		}
	}
	return nil
}

// syncPiece writes vfs.PieceBytes of the segment file, starting at position, from the page cache to
// the disk.
//
// It uses a file descriptor of its own. A concurrent flush, which uses the segment's regular
// descriptor, must still learn of a write error. The kernel reports the error to every descriptor
// that is open at the time, so syncPiece holds the regular descriptor open.
func (s *segment) syncPiece(position int64) (more bool, err error) {
	s.inPieces.Lock()
	defer s.inPieces.Unlock()
	s.mu.Lock()
	f, err := s.acquireUnused()
	s.mu.Unlock()
	if err != nil {
		return false, nil // The following flush meets the same error, and handles it.
	}
	defer f.release()
	err = vfs.InPieces(s.fs).SyncPiece(s.path(logfile.LogSuffix), position)
	return err == nil, err
}

// removeInPieces removes the files of a deleted segment, and frees their disk space gradually. It
// first waits for a running syncPiece call to close the segment file, because vfs frees space
// gradually only if nobody else has the file open.
func (s *segment) removeInPieces(paths []string) {
	s.inPieces.Lock()
	defer s.inPieces.Unlock()
	for _, path := range paths {
		_ = vfs.InPieces(s.fs).RemoveInPieces(path) // After an error, the file is removed when the log is next opened.
	}
}

// RolledBytes returns the size of the sealed segments that are not flushed yet.
func (l Maintenance) RolledBytes() (bytes int64) {
	list := *l.segments.Load()
	for _, s := range list[max(floor(list, l.RecoveryPoint()), 0) : len(list)-1] {
		bytes += s.size.Load()
	}
	return bytes
}

// FlushRolled performs a background flush that the log has requested through Options.Flusher. It
// flushes the sealed segments below offset. The special offset onlyNames makes it sync only the
// directory of a new log.
func (l Maintenance) FlushRolled(ctx context.Context, offset int64) error {
	if offset == onlyNames {
		return l.syncFirstNameEarly()
	}
	defer l.saveSuccessors()
	if err := l.syncInPieces(ctx, offset); err != nil {
		return err
	}
	return l.Flush(offset)
}
