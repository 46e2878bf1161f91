package metalog

import (
	"encoding/binary"
	"math"
	"path/filepath"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// Raft assumes that no node forgets. Then an offset and an epoch name one batch, and every leader has all that is committed. An
// operator breaks both: controllers that are formatted again, or restored from an old copy, elect a leader that lacks committed
// batches, and that writes others under the same offsets and epochs. This file tells such a history from the node's own.
//
// It rests on three facts about one history. A leader writes each offset of its epoch once, and all nodes store its bytes, also
// those of control batches. A committed batch is in the log of every later leader. Epochs never decrease along a log.

// RecoveryEpochGap is the least number of epochs between a recovered log and all earlier ones. A snapshot so far ahead of a log was
// not made from it, so a node sets its log aside before it takes that snapshot.
const RecoveryEpochGap = 1000

// BatchID is what is known about one batch of some log.
type BatchID struct {
	Start, End  int64 // offsets of its first record, and after its last; start is end-1 if it is not known
	Epoch       int32
	TimestampMs int64
	CRC         uint32
	Detail      Detail
}

// Detail says which fields of a batchID are known.
type Detail uint8

const (
	EpochOnly Detail = iota
	WithTimestamp
	WithChecksum // and timestamp
)

func IDOfEnd(end int64, epoch int32) BatchID { return BatchID{Start: end - 1, End: end, Epoch: epoch} }

func IDOfMark(m journal.Mark) BatchID {
	return BatchID{Start: m.Offset, End: m.Offset + 1, Epoch: m.Epoch, TimestampMs: m.TimestampMs, Detail: WithTimestamp}
}

// IDOfBatch needs only the header of b.
func IDOfBatch(b record.Batch) BatchID {
	return BatchID{b.BaseOffset(), b.NextOffset(), b.LeaderEpoch(), b.MaxTimestamp(), b.CRC(), WithChecksum}
}

func (e *Entry) id() BatchID {
	return BatchID{e.Offset, e.End(), e.Epoch, e.timestampMs, e.crc, WithChecksum}
}

// Excludes reports whether no log can have both batches.
func (a BatchID) Excludes(b BatchID) bool {
	switch {
	case a.End <= 0 || b.End <= 0:
		return false
	case a.End <= b.Start:
		return a.Epoch > b.Epoch
	case b.End <= a.Start:
		return b.Epoch > a.Epoch
	}
	known := min(a.Detail, b.Detail)
	return a.End != b.End || a.Epoch != b.Epoch || known >= WithTimestamp && a.TimestampMs != b.TimestampMs || known == WithChecksum && a.CRC != b.CRC
}

// IDAt returns the batch that contains the record before an offset. For an offset in the snapshot that is the snapshot's last batch,
// and for one after the end it is the last batch of the log.
func (l *Log) IDAt(end int64) BatchID {
	if end <= l.snapshot.End || len(l.entries) == 0 {
		return IDOfEnd(l.snapshot.End, l.snapshot.Epoch)
	}
	return l.At(min(l.IndexUpTo(end-1)+1, l.LastIndex())).id()
}

// Contradicts reports whether a batch cannot be in one history with this log, of which the part before an offset is committed. A
// later leader may replace the rest, but not with batches of the same epoch.
func (l *Log) Contradicts(b BatchID, committed int64) bool {
	if own := l.IDAt(b.End); own.Epoch == b.Epoch && own.Excludes(b) {
		return true
	}
	return committed > 0 && l.IDAt(min(b.End, committed)).Excludes(b)
}

// Lacks reports whether the log certainly does not have a batch. It cannot tell if only a snapshot is left of it.
func (l *Log) Lacks(m journal.Mark) bool {
	if m.IsZero() {
		return false
	}
	id := IDOfMark(m)
	if id.End > l.EndOffset() || l.IDAt(id.End).Excludes(id) {
		return true
	}
	if id.End > l.snapshot.End {
		return false
	}
	b := l.OlderBatch(m.Offset)
	return b != nil && IDOfBatch(b).Excludes(id)
}

// ProvenEnd returns an offset before which the log is committed, as the log itself and a committed mark show. A leader writes
// metadata records only after the first batch of its epoch is committed, in gregor and in Apache Kafka.
func (l *Log) ProvenEnd(seen journal.Mark) int64 {
	end := l.snapshot.End
	epoch, firstEnd := l.snapshot.Epoch, int64(0)
	for i := range l.entries {
		switch at := &l.entries[i]; {
		case at.Epoch > epoch && at.control:
			epoch, firstEnd = at.Epoch, at.End()
		case !at.control:
			end = max(end, firstEnd)
		}
	}
	if !seen.IsZero() && !l.Lacks(seen) {
		end = max(end, seen.Offset+1)
	}
	return end
}

// HasRecords reports whether the table has a batch with metadata records between two offsets.
func (l *Log) HasRecords(from, to int64) bool {
	for i := len(l.entries) - 1; i >= 0 && l.entries[i].Offset >= from; i-- {
		if at := &l.entries[i]; !at.control && at.Offset < to {
			return true
		}
	}
	return false
}

// HasMetadata reports whether the log has more than control batches.
func (l *Log) HasMetadata() bool { return l.snapshot.End > 0 || l.HasRecords(0, l.EndOffset()) }

// IsRecovered reports whether a leader's snapshot is the work of gregor recover, and so does not continue this log.
func (l *Log) IsRecovered(c Checkpoint) bool {
	return int64(c.Epoch)-int64(l.LastEpoch()) >= RecoveryEpochGap
}

// OlderBatch returns the batch that contains an offset before the newest snapshot; nil if no segment has it any more, or if it
// cannot be read. It uses only the files, so it may be called on any goroutine.
func (l *Log) OlderBatch(offset int64) record.Batch {
	files, _ := l.fs.ReadDir(l.dir)
	base := int64(-1)
	for _, f := range files {
		if b, ok := parseSegmentName(f.Name()); ok && b <= offset {
			base = max(base, b)
		}
	}
	if base < 0 {
		return nil
	}
	s, err := openBatchFile(l.fs, filepath.Join(l.dir, segmentName(base, ".log")))
	if err != nil {
		return nil
	}
	defer s.close()
	for pos := l.indexedPosition(base, offset); pos < s.size; {
		b, batchSize, err := s.Header(pos, s.size)
		if err != nil || b.BaseOffset() > offset {
			return nil
		}
		if b.NextOffset() > offset {
			b, err = s.Batch(pos, s.size)
			if err != nil || b.CheckCRC() != nil {
				return nil
			}
			return append(record.Batch(nil), b...) // the scanner reuses its buffer
		}
		pos += batchSize
	}
	return nil
}

// indexedPosition returns a position in a segment at or before the batch with an offset.
func (l *Log) indexedPosition(base, offset int64) (pos int64) {
	index, _ := vfs.ReadFile(l.fs, filepath.Join(l.dir, segmentName(base, ".index")), math.MaxInt64)
	for ; len(index) >= 8 && base+int64(binary.BigEndian.Uint32(index)) <= offset; index = index[8:] {
		pos = max(pos, int64(binary.BigEndian.Uint32(index[4:])))
	}
	return pos
}
