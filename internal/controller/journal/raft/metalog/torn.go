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
// should start. If they come from a torn write, it truncates the segment. If they are damage to
// synced records, it returns an error, because truncating would lose acknowledged records.
//
// Each write is synced before the next one starts, so only the last write of the last segment can
// be torn. This node has acknowledged none of that write's records. After a power failure, any of
// the write's pages may read as zeros, or the file may end early. So invalid bytes in the last
// segment count as a torn write in two cases:
//
//   - No valid batch follows them. Damage to the very last batch looks the same, and is truncated
//     too.
//   - A whole sector of zeros lies between pos and the next valid batch, and all later batches
//     could belong to the same write. That is, they begin less than WriteBytes after pos.
//
// Everything else, such as a flipped bit before a valid batch, is damage.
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

// lostSector reports whether a disk sector in the file range [pos, next) contains only zeros, as
// after a torn write.
//
// The first sector is examined only from pos on, which may be just a few bytes. These do not count
// if they are the leading zeros of the base offset that is expected at pos.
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

// findBatch returns the file position of the first valid batch at or after pos. The batch's base
// offset must be above the given offset, but not implausibly far above.
func findBatch(seg *segment, pos, offset int64) (int64, bool, error) {
	s := record.NewScanner(seg.log, logfile.ScanChunk)
	defer s.Close()
	return s.Find(pos, seg.size, func(b record.Batch) bool { return b.BaseOffset() > offset && b.BaseOffset()-offset <= seg.size })
}
