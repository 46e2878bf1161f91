package log

import (
	"context"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// syncInPieces writes back the sealed segments below upTo in small pieces, so that they do not
// stall other syncs on the disk; see vfs.Piecewise. It does not advance the recovery point; the
// Flush that follows does, and has little left to write. It holds no lock of the log, so a flush
// that a client waits for can overtake it.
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

// syncInPieces writes the file from the page cache to the disk in pieces of vfs.PieceBytes, and
// leaves the last piece to the next flush. It stops early if wanted returns false or the segment is
// deleted.
func (s *segment) syncInPieces(wanted func() bool) error {
	for position := int64(0); position+vfs.PieceBytes < s.size.Load() && wanted(); position += vfs.PieceBytes {
		if more, err := s.syncPiece(position); !more {
			return err
		}
	}
	return nil
}

// syncPiece writes one piece of the segment file, vfs.PieceBytes long and starting at position,
// from the page cache to the disk. It keeps the segment's own descriptor open meanwhile. The kernel
// then reports a write error on that descriptor too, so a concurrent flush cannot miss the error.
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

// removeInPieces removes the files of a deleted segment gradually. It waits for syncPiece, because
// a file that is still open cannot be shrunk in steps, and would be freed all at once.
func (s *segment) removeInPieces(paths []string) {
	s.inPieces.Lock()
	defer s.inPieces.Unlock()
	for _, path := range paths {
		_ = vfs.InPieces(s.fs).RemoveInPieces(path) // After an error, the file is removed when the log is next opened.
	}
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
