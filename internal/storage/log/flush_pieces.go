package log

import (
	"context"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// syncInPieces writes the rolled segments below an offset to the disk without holding up other syncs, see vfs.Piecewise. It moves no
// recovery point: the Flush after it does, and finds little to write. It holds no lock, so a flush that a client waits for can overtake it.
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

// syncInPieces syncs all pieces but the last, as long as that is wanted and the segment is not deleted.
func (s *segment) syncInPieces(wanted func() bool) error {
	for position := int64(0); position+vfs.PieceBytes < s.size.Load() && wanted(); position += vfs.PieceBytes {
		if more, err := s.syncPiece(position); !more {
			return err
		}
	}
	return nil
}

// syncPiece keeps the segment's file open meanwhile, so that a flush at the same time learns of an error too.
func (s *segment) syncPiece(position int64) (more bool, err error) {
	s.inPieces.Lock()
	defer s.inPieces.Unlock()
	s.mu.Lock()
	f, err := s.acquireUnused()
	s.mu.Unlock()
	if err != nil {
		return false, nil // the flush deals with that
	}
	defer f.release()
	err = vfs.InPieces(s.fs).SyncPiece(s.path(logfile.LogSuffix), position)
	return err == nil, err
}

// removeInPieces removes the files of a deleted segment. It waits for syncPiece, because a file that is open would be freed at once.
func (s *segment) removeInPieces(paths []string) {
	s.inPieces.Lock()
	defer s.inPieces.Unlock()
	for _, path := range paths {
		_ = vfs.InPieces(s.fs).RemoveInPieces(path) // the next start removes what is left
	}
}

// FlushRolled does the work that the log has requested through Options.Flusher.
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
