package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
)

// Raft assumes that no node forgets. Then an offset and an epoch name one batch, and every leader has all that is committed. An
// operator breaks both: controllers that are formatted again, or restored from an old copy, elect a leader that lacks committed
// batches, and that writes others under the same offsets and epochs. This file tells such a history from the node's own.
//
// It rests on three facts about one history. A leader writes each offset of its epoch once, and all nodes store its bytes, also
// those of control batches. A committed batch is in the log of every later leader. Epochs never decrease along a log.

// ErrOlderLog is wrapped if the log of the only voter lacks Options.Seen. There is nobody to fetch it from.
var ErrOlderLog = errors.New("the metadata log lacks records that this node has used")

// RecoveryEpochGap is the least number of epochs between a recovered log and all earlier ones. A snapshot so far ahead of a log was
// not made from it, so a node sets its log aside before it takes that snapshot.
const RecoveryEpochGap = 1000

// otherHistoryAction is the advice if the controllers lack what this node knows to be committed.
const otherHistoryAction = "if controllers were formatted again or restored from an old copy, stop them and put their newest directories back; " +
	"if those are gone, stop all controllers and run gregor recover --config FILE on the one with the newest metadata log, " +
	"with --from for the log directories of other nodes"

// orBeginAnew adds to an advice how to get an empty cluster.
func (o *Options) orBeginAnew(action string) string {
	if o.Self.BeginAnew == "" {
		return action
	}
	return action + "; " + o.Self.BeginAnew
}

// batchID is what is known about one batch of some log.
type batchID struct {
	start, end  int64 // offsets of its first record, and after its last; start is end-1 if it is not known
	epoch       int32
	timestampMs int64
	crc         uint32
	detail      detail
}

// detail says which fields of a batchID are known.
type detail uint8

const (
	epochOnly detail = iota
	withTimestamp
	withChecksum // and timestamp
)

func idOfEnd(end int64, epoch int32) batchID { return batchID{start: end - 1, end: end, epoch: epoch} }

func idOfMark(m journal.Mark) batchID {
	return batchID{start: m.Offset, end: m.Offset + 1, epoch: m.Epoch, timestampMs: m.TimestampMs, detail: withTimestamp}
}

// idOfBatch needs only the header of b.
func idOfBatch(b record.Batch) batchID {
	return batchID{b.BaseOffset(), b.NextOffset(), b.LeaderEpoch(), b.MaxTimestamp(), b.CRC(), withChecksum}
}

func (e *entry) id() batchID {
	return batchID{e.offset, e.next(), e.epoch, e.timestampMs, e.crc, withChecksum}
}

// excludes reports whether no log can have both batches.
func (a batchID) excludes(b batchID) bool {
	switch {
	case a.end <= 0 || b.end <= 0:
		return false
	case a.end <= b.start:
		return a.epoch > b.epoch
	case b.end <= a.start:
		return b.epoch > a.epoch
	}
	known := min(a.detail, b.detail)
	return a.end != b.end || a.epoch != b.epoch || known >= withTimestamp && a.timestampMs != b.timestampMs || known == withChecksum && a.crc != b.crc
}

// idAt returns the batch that contains the record before an offset. For an offset in the snapshot that is the snapshot's last batch,
// and for one after the end it is the last batch of the log.
func (l *metaLog) idAt(end int64) batchID {
	if end <= l.snapshot.end || len(l.entries) == 0 {
		return idOfEnd(l.snapshot.end, l.snapshot.epoch)
	}
	return l.at(min(l.indexUpTo(end-1)+1, l.lastIndex())).id()
}

// contradicts reports whether a batch cannot be in one history with this log, of which the part before an offset is committed. A
// later leader may replace the rest, but not with batches of the same epoch.
func (l *metaLog) contradicts(b batchID, committed int64) bool {
	if own := l.idAt(b.end); own.epoch == b.epoch && own.excludes(b) {
		return true
	}
	return committed > 0 && l.idAt(min(b.end, committed)).excludes(b)
}

// lacks reports whether the log certainly does not have a batch. It cannot tell if only a snapshot is left of it.
func (l *metaLog) lacks(m journal.Mark) bool {
	if m.IsZero() {
		return false
	}
	id := idOfMark(m)
	if id.end > l.endOffset() || l.idAt(id.end).excludes(id) {
		return true
	}
	if id.end > l.snapshot.end {
		return false
	}
	b := l.olderBatch(m.Offset)
	return b != nil && idOfBatch(b).excludes(id)
}

// provenEnd returns an offset before which the log is committed, as the log itself and a committed mark show. A leader writes
// metadata records only after the first batch of its epoch is committed, in gregor and in Apache Kafka.
func (l *metaLog) provenEnd(seen journal.Mark) int64 {
	end := l.snapshot.end
	epoch, firstEnd := l.snapshot.epoch, int64(0)
	for i := range l.entries {
		switch at := &l.entries[i]; {
		case at.epoch > epoch && at.control:
			epoch, firstEnd = at.epoch, at.next()
		case !at.control:
			end = max(end, firstEnd)
		}
	}
	if !seen.IsZero() && !l.lacks(seen) {
		end = max(end, seen.Offset+1)
	}
	return end
}

// hasRecords reports whether the table has a batch with metadata records between two offsets.
func (l *metaLog) hasRecords(from, to int64) bool {
	for i := len(l.entries) - 1; i >= 0 && l.entries[i].offset >= from; i-- {
		if at := &l.entries[i]; !at.control && at.offset < to {
			return true
		}
	}
	return false
}

// hasMetadata reports whether the log has more than control batches.
func (l *metaLog) hasMetadata() bool { return l.snapshot.end > 0 || l.hasRecords(0, l.endOffset()) }

// isRecovered reports whether a leader's snapshot is the work of gregor recover, and so does not continue this log.
func (l *metaLog) isRecovered(c checkpoint) bool {
	return int64(c.epoch)-int64(l.lastEpoch()) >= RecoveryEpochGap
}

// olderBatch returns the batch that contains an offset before the newest snapshot; nil if no segment has it any more, or if it
// cannot be read. It uses only the files, so it may be called on any goroutine.
func (l *metaLog) olderBatch(offset int64) record.Batch {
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
	f, err := l.fs.Open(filepath.Join(l.dir, segmentName(base, ".log")))
	if err != nil {
		return nil
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil
	}
	s := record.NewScanner(f, scanBytes)
	defer s.Close()
	for pos := l.indexedPosition(base, offset); pos < size; {
		b, batchSize, err := s.Header(pos, size)
		if err != nil || b.BaseOffset() > offset {
			return nil
		}
		if b.NextOffset() > offset {
			b, err = s.Batch(pos, size)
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
func (l *metaLog) indexedPosition(base, offset int64) (pos int64) {
	index, _ := readFile(l.fs, filepath.Join(l.dir, segmentName(base, ".index")))
	for ; len(index) >= 8 && base+int64(binary.BigEndian.Uint32(index)) <= offset; index = index[8:] {
		pos = max(pos, int64(binary.BigEndian.Uint32(index[4:])))
	}
	return pos
}

// differsAt says where a leader's log differs from this node's, for a message.
func differsAt(b batchID) string {
	return fmt.Sprintf("it has other records than this node at or before offset %d", b.end-1)
}

// lacksMark says which batch a leader lacks, for a message.
func lacksMark(m journal.Mark) string {
	return fmt.Sprintf("it lacks the committed record at offset %d of epoch %d", m.Offset, m.Epoch)
}
