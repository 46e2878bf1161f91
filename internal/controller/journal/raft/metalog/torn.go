package metalog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// sectorBytes is the smallest unit that a disk writes completely or not at all. Pages consist of
// sectors.
const sectorBytes = 512

// cutTail handles invalid bytes at position pos of a segment, where the batch with the given offset
// should start. It removes a torn write, and returns an error for damage.
//
// Each write is synced before the next write starts. If power fails before the sync ends, any of
// the write's pages may be missing, but this node has acknowledged none of its records. A missing
// page reads as zeros, or the file ends before it. So a torn write is at the end of the last
// segment, and one of the following holds:
//
//   - No valid batch follows. Damage to the very last batch also counts as a torn write, as in
//     internal/storage/log.
//   - A valid batch follows, but a whole sector before it reads as zeros, and no valid batch begins
//     WriteBytes or more after pos. All batches of one write begin within that distance.
//
// Everything else, such as a flipped bit before a valid batch, is damage to synced records.
// Truncating the log at such damage would silently lose acknowledged records.
func cutTail(seg *segment, pos, offset int64, last bool, cause error, logger *slog.Logger) error {
	name := seg.log.Name()
	next, found, err := findBatch(seg, pos+1, offset)
	damaged := !last || found
	if err == nil && last && found {
		damaged, err = isDamage(seg, pos, next, offset)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if damaged {
		after := "segments follow"
		if found {
			after = fmt.Sprintf("a valid one follows at position %d", next)
		}
		return fmt.Errorf(
			"%w: %s at position %d, offset %d: %v, and %s; restore the file from a copy, or move the directory out of its log directory if this is one of several voters",
			journal.ErrCorrupt, name, pos, offset, cause, after)
	}
	logger.Warn("removed a torn write from the end of the metadata log",
		"file", name, "position", pos, "offset", offset, "bytes", seg.size-pos, "cause", cause)
	return seg.cutTail(pos)
}

// isDamage reports whether the invalid bytes at position pos are corruption rather than a torn
// write, given that a valid batch follows at position next; see cutTail.
func isDamage(seg *segment, pos, next, offset int64) (bool, error) {
	lost, err := lostSector(seg, pos, next, offset)
	if err != nil || !lost {
		return true, err
	}
	_, farther, err := findBatch(seg, pos+WriteBytes, offset)
	return farther, err
}

// lostSector reports whether a disk sector between the file positions pos and next contains only
// zeros.
//
// A batch with the given base offset should start at pos, and its first bytes are usually zero. If
// only these bytes lie before a sector boundary, that sector does not count as lost.
func lostSector(seg *segment, pos, next, offset int64) (bool, error) {
	var zeros, sector [sectorBytes]byte
	begin := binary.BigEndian.AppendUint64(nil, uint64(offset))
	for at := pos; at < next; {
		b := sector[:min(sectorBytes-at%sectorBytes, seg.size-at)]
		if _, err := seg.log.ReadAt(b, at); err != nil && err != io.EOF {
			return false, err
		}
		if bytes.Equal(b, zeros[:len(b)]) && (at > pos || !bytes.HasPrefix(begin, b)) {
			return true, nil
		}
		at += int64(len(b))
	}
	return false, nil
}

// findBatch searches a segment from pos on for a valid batch whose base offset could plausibly
// follow offset, and returns its position.
func findBatch(seg *segment, pos, offset int64) (int64, bool, error) {
	s := record.NewScanner(seg.log, logfile.ScanChunk)
	defer s.Close()
	return s.Find(pos, seg.size, func(b record.Batch) bool { return b.BaseOffset() > offset && b.BaseOffset()-offset <= seg.size })
}
