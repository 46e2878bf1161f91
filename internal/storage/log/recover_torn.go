package log

import (
	"bytes"
	"fmt"
	"io"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// offlineAdvice is appended to the error for a log that is too damaged to be opened.
const offlineAdvice = "; the replica stays offline until it is repaired from another in-sync replica; without one, restore the file from a backup, or copy the partition's directory to a safe place and truncate the file at that position to serve the records before it"

// tornTail handles an invalid batch during recovery. If a crash interrupted the write of the batch,
// the log is truncated there. If the batch was corrupted in another way, tornTail returns an error.
func (r *recovery) tornTail(f io.ReaderAt, pos, size int64, cause error) error {
	path := r.s.path(logfile.LogSuffix)
	// Records below the recovery point were synced, so no crash can have torn them. Cutting here
	// would silently drop records that were reported as durable.
	if r.next < r.l.o.RecoveryPoint {
		return logio.Corruptf(path, "position %d, offset %d: data flushed before the crash is damaged: %v", pos, r.next, cause)
	}
	what, found, err := r.intactAfter(f, pos, size)
	if err != nil {
		return err
	}
	// Appends are sequential, so a kill can tear only the last batch. Intact batches can follow a
	// torn batch only if pages were lost, in a power failure or a failed sync.
	if found && r.l.o.keptAllWrites() {
		return logio.Corruptf(path, "position %d, offset %d: %v; %s, so this is damage and not a torn write", pos, r.next, cause, what)
	}
	r.cut = size - pos
	if !found && logfile.IsZeroed(f, pos, size) {
		return nil // Trailing zeros are preallocated space, and not a loss.
	}
	r.l.noteCut()
	if found {
		r.l.slog.Warn("log truncated after a power failure: unflushed records are lost on this replica",
			"file", path, "position", pos, "bytes", r.cut, "end_offset", r.next, "behind", what, "cause", cause)
	} else {
		r.l.slog.Warn("torn write removed from the end of the log",
			"file", path, "position", pos, "bytes", r.cut, "end_offset", r.next, "cause", cause)
	}
	return nil
}

// sectorBytes is the unit in which a disk is assumed to write atomically. It divides all real
// sector sizes, which are 512 bytes or more.
const sectorBytes = 64

// lostHead is called for a batch whose checksum is valid, but whose base offset is too low. It
// reports whether a power failure can be the cause.
//
// A batch can begin a few bytes before the end of a page. If only the following page reached the
// disk, these first bytes read as zeros. They contain the base offset, which the checksum does not
// cover.
func (r *recovery) lostHead(b record.Batch, pos int64) bool {
	lost := sectorBytes - pos%sectorBytes
	return !r.l.o.keptAllWrites() && r.next >= r.l.o.RecoveryPoint &&
		b.BaseOffset() < r.next && lost <= 16 && bytes.Equal(b[:lost], zeros[:lost])
}

// intactAfter searches this and all later segments for an intact batch after the invalid batch at
// pos. The string result says where the batch was found, for use in messages.
func (r *recovery) intactAfter(f io.ReaderAt, pos, size int64) (what string, found bool, err error) {
	at, offset, found, err := logfile.FindBatch(f, pos+1, size, r.next, r.s.base)
	if found || err != nil {
		return fmt.Sprintf("intact records follow from offset %d at position %d", offset, at), found, err
	}
	for _, s := range r.later {
		if s.size.Load() == 0 {
			continue
		}
		if blank, err := r.hasNoIntactBatch(s); err != nil || !blank {
			return fmt.Sprintf("a later segment %s holds records", s.path(logfile.LogSuffix)), err == nil, err
		}
	}
	return "", false, nil
}

// hasNoIntactBatch reports whether a segment has no intact batch.
func (r *recovery) hasNoIntactBatch(s *segment) (bool, error) {
	f, err := s.acquire()
	if err != nil {
		return false, err
	}
	defer f.release()
	_, _, found, err := logfile.FindBatch(f, 0, s.size.Load(), r.next, s.base)
	return !found, err
}
