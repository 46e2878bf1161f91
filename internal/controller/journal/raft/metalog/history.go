package metalog

import (
	"encoding/binary"
	"math"
	"slices"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// RecoveryEpochGap is the minimum amount by which `gregor recover` raises the leader epoch when it
// rebuilds the metadata log. So if a leader's snapshot is this many epochs ahead, it belongs to a
// rebuilt log. A node sets its own log aside before it installs such a snapshot.
const RecoveryEpochGap = 1000

// BatchID identifies a batch precisely enough to detect that the metadata logs of two nodes have
// diverged.
//
// In Raft, an offset and an epoch are enough to identify a batch, as long as no node loses data.
// But controllers that were reformatted or restored from a backup can elect a leader that lacks
// committed batches. That leader then writes different batches with the same offsets and epochs.
//
// Logs count as diverged only if one of these rules is broken, so a correct leader is never
// rejected:
//   - A leader writes each offset of its epoch once, and all nodes store the same bytes, even for
//     control batches.
//   - A committed batch is in the log of every later leader.
//   - Epochs never decrease along a log.
//
// A divergence can go unnoticed if only offsets and epochs are available for comparison.
type BatchID struct {
	// Start is the offset of the batch's first record, or End-1 if that offset is unknown. End is
	// the offset after its last record.
	Start, End  int64
	Epoch       int32
	TimestampMs int64
	CRC         uint32
	Detail      Detail
}

// Detail indicates which optional fields of a BatchID are known.
type Detail uint8

const (
	EpochOnly     Detail = iota // Only the offsets and the epoch are known.
	WithTimestamp               // TimestampMs is known too.
	WithChecksum                // TimestampMs and CRC are known too.
)

// IDOfEnd returns the id of a batch of which only the end offset and the epoch are known.
func IDOfEnd(end int64, epoch int32) BatchID { return BatchID{Start: end - 1, End: end, Epoch: epoch} }

// IDOfMark converts a [journal.Mark] to a BatchID. The result has no checksum.
func IDOfMark(m journal.Mark) BatchID {
	return BatchID{Start: m.Offset, End: m.Offset + 1, Epoch: m.Epoch, TimestampMs: m.TimestampMs, Detail: WithTimestamp}
}

// IDOfBatch returns the complete id of b. It reads only the batch header.
func IDOfBatch(b record.Batch) BatchID {
	return BatchID{b.BaseOffset(), b.NextOffset(), b.LeaderEpoch(), b.MaxTimestamp(), b.CRC(), WithChecksum}
}

func (e *Entry) id() BatchID {
	return BatchID{e.Offset, e.End(), e.Epoch, e.timestampMs, e.crc, WithChecksum}
}

// Excludes reports whether a and b cannot both be in one log: either the earlier batch has the
// higher epoch, or the batches overlap but differ. An id with End 0 excludes nothing.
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
	return a.End != b.End || a.Epoch != b.Epoch ||
		known >= WithTimestamp && a.TimestampMs != b.TimestampMs || known == WithChecksum && a.CRC != b.CRC
}

// IDAt returns the id of the batch that contains the offset end-1. If the snapshot covers that
// offset, it returns the snapshot's last batch. If the offset is beyond the log, it returns the
// log's last batch.
func (l *Log) IDAt(end int64) BatchID {
	if end <= l.snapshot.End || len(l.entries) == 0 {
		return IDOfEnd(l.snapshot.End, l.snapshot.Epoch)
	}
	return l.At(min(l.IndexUpTo(end-1)+1, l.LastIndex())).id()
}

// Contradicts reports whether b, a batch of another node, conflicts with this log in a way that is
// impossible under Raft. The last argument is the offset below which this log is known to be
// committed.
func (l *Log) Contradicts(b BatchID, committed int64) bool {
	// An epoch has one leader, which writes each offset once. So Raft rules out a conflict within
	// one epoch, even in the uncommitted tail.
	if own := l.IDAt(b.End); own.Epoch == b.Epoch && own.Excludes(b) {
		return true
	}
	// A leader of another epoch may legitimately replace the uncommitted tail, so compare b only
	// with the committed part.
	return committed > 0 && l.IDAt(min(b.End, committed)).Excludes(b)
}

// Lacks reports whether the log definitely does not contain the batch that m identifies. If a
// snapshot has replaced that part of the log and its segments are deleted, Lacks may be unable to
// tell, and then returns false.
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

// ProvenEnd returns an offset before which the log is certainly committed, without asking a leader.
// These are known to be committed:
//   - the records in the snapshot
//   - the first batch of an epoch, if metadata records follow it
//   - the batch that the seen argument identifies
func (l *Log) ProvenEnd(seen journal.Mark) int64 {
	end := l.snapshot.End
	epoch, firstEnd := l.snapshot.Epoch, int64(0)
	for i := range l.entries {
		switch at := &l.entries[i]; {
		case at.Epoch > epoch && at.control:
			epoch, firstEnd = at.Epoch, at.End()
		case !at.control:
			// In both gregor and Apache Kafka, a leader writes metadata records only after the
			// first batch of its epoch is committed. The current batch has metadata records. So the
			// epoch's first batch, which ends at firstEnd, is committed.
			end = max(end, firstEnd)
		}
	}
	if !seen.IsZero() && !l.Lacks(seen) {
		end = max(end, seen.Offset+1)
	}
	return end
}

// HasRecords reports whether a batch of metadata records starts in the offset range [from, to). It
// ignores control batches and the snapshot.
func (l *Log) HasRecords(from, to int64) bool {
	for i := len(l.entries) - 1; i >= 0 && l.entries[i].Offset >= from; i-- {
		if at := &l.entries[i]; !at.control && at.Offset < to {
			return true
		}
	}
	return false
}

// HasMetadata reports whether the log has metadata records, or a snapshot beyond offset 0.
func (l *Log) HasMetadata() bool { return l.snapshot.End > 0 || l.HasRecords(0, l.EndOffset()) }

// IsRecovered reports whether the leader's snapshot c comes from a metadata log that `gregor
// recover` has rebuilt. Such a snapshot is not a continuation of this node's log.
func (l *Log) IsRecovered(c Checkpoint) bool {
	return int64(c.Epoch)-int64(l.LastEpoch()) >= RecoveryEpochGap
}

// OlderBatch returns the batch that contains offset, even if the newest snapshot covers it. It
// returns nil if the segment is deleted or unreadable. It reads only the files, so any goroutine
// may call it.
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
	s, err := openBatchFile(l.fs, logfile.SegmentPath(l.dir, base, logfile.LogSuffix))
	if err != nil {
		return nil
	}
	defer s.close()
	isBefore := func(b record.Batch) bool { return b.NextOffset() <= offset }
	pos, err := logfile.EachHeader(s.file, logfile.ScanChunk, l.indexedPosition(base, offset), s.size, isBefore)
	if err != nil || pos >= s.size {
		return nil
	}
	b, err := s.readValid(pos)
	if err != nil || b.BaseOffset() > offset {
		return nil
	}
	return slices.Clone(b) // The scanner's buffer is reused.
}

// indexedPosition uses a segment's offset index to find a file position at or before the batch that
// contains offset. Without an index it returns 0.
func (l *Log) indexedPosition(base, offset int64) (pos int64) {
	index, _ := vfs.ReadFile(l.fs, logfile.SegmentPath(l.dir, base, logfile.IndexSuffix), math.MaxInt64)
	for ; len(index) >= 8 && base+int64(binary.BigEndian.Uint32(index)) <= offset; index = index[8:] {
		pos = max(pos, int64(binary.BigEndian.Uint32(index[4:])))
	}
	return pos
}
