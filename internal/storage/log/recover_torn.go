package log

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"gregor/internal/protocol/record"
)

// offlineAdvice is the end of the error for a log that is not opened.
const offlineAdvice = "; the replica stays offline until it is repaired from another in-sync replica; without one, restore the file from a backup, or copy the partition's directory to a safe place and truncate the file at that position to serve the records before it"

// tornTail decides whether a damaged batch is a torn write, which is removed, or damage, which is an error.
func (r *recovery) tornTail(f io.ReaderAt, pos, size int64, cause error) error {
	path := r.s.path(logSuffix)
	if r.next < r.l.o.RecoveryPoint {
		return corrupt(path, "position %d, offset %d: data flushed before the crash is damaged: %v", pos, r.next, cause)
	}
	what, found, err := r.intactBehind(f, pos, size)
	if err != nil {
		return err
	}
	if found && r.l.o.keptAllWrites() {
		return corrupt(path, "position %d, offset %d: %v; %s, so this is damage and not a torn write", pos, r.next, cause, what)
	}
	r.cut = size - pos
	if !found && zeroed(f, pos, size) {
		return nil // zeroAhead, or preallocate
	}
	r.l.noteCut()
	if found {
		r.l.slog.Warn("log truncated after a power failure: unflushed records are lost on this replica",
			"file", path, "position", pos, "bytes", r.cut, "end_offset", r.next, "behind", what, "cause", cause)
	} else {
		r.l.slog.Warn("torn write removed from the end of the log", "file", path, "position", pos, "bytes", r.cut, "end_offset", r.next, "cause", cause)
	}
	return nil
}

// Each position where a lost write can end is a multiple of sectorBytes. Disks write at least 512 bytes at once.
const sectorBytes = 64

// lostHead reports whether a power failure took the beginning of a batch whose checksum is right but whose offset is wrong. A
// batch can begin a few bytes before the end of a page. If only its second page reached the disk, its offset begins with zeros,
// which the checksum does not cover.
func (r *recovery) lostHead(b record.Batch, pos int64) bool {
	lost := sectorBytes - pos%sectorBytes
	return !r.l.o.keptAllWrites() && r.next >= r.l.o.RecoveryPoint && b.BaseOffset() < r.next && lost <= 16 && bytes.Equal(b[:lost], zeros[:lost])
}

// intactBehind looks for intact batches behind a damaged one.
func (r *recovery) intactBehind(f io.ReaderAt, pos, size int64) (what string, found bool, err error) {
	at, offset, found, err := findBatch(f, pos+1, size, r.next, r.s.base)
	if found || err != nil {
		return fmt.Sprintf("intact records follow from offset %d at position %d", offset, at), found, err
	}
	for _, s := range r.later {
		if s.size.Load() == 0 {
			continue
		}
		if blank, err := r.hasNoIntactBatch(s); err != nil || !blank {
			return fmt.Sprintf("a later segment %s holds records", s.path(logSuffix)), err == nil, err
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
	_, _, found, err := findBatch(f, 0, s.size.Load(), r.next, s.base)
	return !found, err
}

// zeroed reports whether a range contains only zeros.
func zeroed(f io.ReaderAt, from, to int64) bool {
	buf := make([]byte, min(to-from, int64(len(zeros))))
	for from < to {
		n, err := f.ReadAt(buf[:min(int64(len(buf)), to-from)], from)
		if n == 0 || err != nil && !errors.Is(err, io.EOF) || !bytes.Equal(buf[:n], zeros[:n]) {
			return false
		}
		from += int64(n)
	}
	return true
}

// findBatch looks for an intact batch anywhere from a position on that may be one of a segment: it has at least an offset.
func findBatch(f io.ReaderAt, from, size, minOffset, base int64) (at, offset int64, found bool, err error) {
	s := record.NewScanner(f, scanChunk)
	defer s.Close()
	at, found, err = s.Find(from, size, func(b record.Batch) bool {
		offset = b.BaseOffset()
		return offset >= minOffset && offset-base <= math.MaxInt32
	})
	return at, offset, found, err
}
