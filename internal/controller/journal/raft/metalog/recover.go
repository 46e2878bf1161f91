package metalog

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// Open opens the log in dir, or creates an empty log. It removes temporary files and torn writes
// that a crash has left, and indexes the batches after the newest snapshot in memory. base is the
// voter set that applies until the log contains one.
func Open(fsys vfs.FS, dir string, segmentBytes int64, base VoterSet, logger *slog.Logger) (*Log, error) {
	if err := fsys.MkdirAll(dir); err != nil {
		return nil, err
	}
	if err := fsys.SyncDir(filepath.Dir(dir)); err != nil {
		return nil, err
	}
	// Sync the directory before acting on its content. The previous process may have been killed
	// after it renamed a snapshot, but before it synced the directory. If recovery deleted the
	// segments because of that snapshot, a power failure could undo the rename and leave neither.
	if err := fsys.SyncDir(dir); err != nil {
		return nil, err
	}
	files, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	l := &Log{fs: fsys, dir: dir, segmentBytes: segmentBytes, first: 1, base: base}
	for _, f := range files {
		name := f.Name()
		if strings.HasSuffix(name, ".checkpoint.part") ||
			strings.HasSuffix(name, ".checkpoint.deleted") || strings.HasSuffix(name, ".tmp") {
			if err := fsys.Remove(filepath.Join(dir, name)); err != nil {
				return nil, err
			}
		}
	}
	if found := checkpointsIn(files); len(found) > 0 {
		if err := l.adopt(found[len(found)-1]); err != nil {
			return nil, err
		}
	}
	if err := l.openSegments(segmentsIn(files), logger); err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

// adopt reads the header of the snapshot c, and takes the log's first Raft index and initial voter
// set from it.
func (l *Log) adopt(c Checkpoint) error {
	header, err := readCheckpointHeader(l.fs, filepath.Join(l.dir, c.Name()))
	if err != nil {
		return err
	}
	if len(header.voters.Voters) > 0 {
		l.base = header.voters
		l.base.Offset = c.End - 1
	}
	// Apache Kafka stores no Raft index in its snapshots, so use the end offset instead. See
	// docs/decisions/0002-raft-index-and-offset.md.
	c.Index = cmp.Or(header.raftIndex, uint64(c.End))
	if c.Index > 1<<62 || c.Epoch > MaxEpoch {
		return fmt.Errorf("%w: %s: epoch %d, Raft index %d", journal.ErrCorrupt, filepath.Join(l.dir, c.Name()), c.Epoch, c.Index)
	}
	l.snapshot, l.first = c, c.Index+1
	return nil
}

// openSegments opens and scans the segments that the newest snapshot does not cover. bases contains
// the sorted base offsets of all segments.
func (l *Log) openSegments(bases []int64, logger *slog.Logger) error {
	for len(bases) > 1 && bases[1] <= l.snapshot.End {
		l.old = append(l.old, bases[0])
		bases = bases[1:]
	}
	// No crash leaves a gap after the snapshot or between segments, so a gap means that files were
	// lost. Continuing would silently drop committed changes from the metadata.
	if len(bases) > 0 && bases[0] > l.snapshot.End {
		return fmt.Errorf("%w: %s: the records from offset %d to %d are missing before it", journal.ErrCorrupt,
			logfile.SegmentPath(l.dir, bases[0], logfile.LogSuffix), l.snapshot.End, bases[0])
	}
	end := int64(-1)
	for i, base := range bases {
		if end >= 0 && base != end {
			return fmt.Errorf("%w: %s: the segment before it ends at offset %d", journal.ErrCorrupt,
				logfile.SegmentPath(l.dir, base, logfile.LogSuffix), end)
		}
		seg, err := openSegment(l.fs, l.dir, base)
		if err != nil {
			return err
		}
		l.segments = append(l.segments, seg)
		if end, err = l.scan(seg, i == len(bases)-1, logger); errors.Is(err, errOtherHistory) {
			// The segments conflict with the snapshot. Usually the node crashed while it replaced
			// its log with the leader's snapshot, and the segments are obsolete. But a mix of files
			// from different backups looks the same, so keep a copy before deleting them.
			name, copyErr := CopyAside(l.fs, l.dir)
			if copyErr != nil {
				return fmt.Errorf(
					"%s does not match the snapshot %s, and cannot be set aside: %w; if the disk is full, make room for a copy of %s",
					seg.log.Name(), l.snapshot.Name(), copyErr, l.dir)
			}
			ReportAside(l.fs, logger, name, fmt.Sprintf("%v: %s", err, l.snapshot.Name()))
			l.old = append(l.old, bases[i+1:]...)
			return l.resetToSnapshot()
		} else if err != nil {
			return err
		}
	}
	if end < l.snapshot.End {
		return l.resetToSnapshot()
	}
	if err := l.syncLastWrite(); err != nil {
		return err
	}
	return l.writeEpochs()
}

// syncLastWrite makes the recovered log durable before this node acknowledges or extends it.
//
// If the previous process was killed between a write and its sync, the last batches are only in the
// page cache. They pass every check, so this voter would acknowledge them, and could then lose them
// in a power failure. The older segments are synced only for their file sizes; their batches are
// already durable.
func (l *Log) syncLastWrite() error {
	last := l.active()
	for _, s := range l.segments {
		if s == last {
			break
		}
		if err := s.log.Sync(); err != nil {
			return err
		}
	}
	// Rewrite the last batches instead of just syncing them. If a sync failed in the previous
	// process, the kernel may have marked their pages clean, and another sync would skip them.
	return vfs.Rewrite(last.log, l.lastWrite(), last.size)
}

// lastWrite returns the earliest position in the active segment at which the most recent write can
// have started.
func (l *Log) lastWrite() int64 {
	batch := int64(journal.MaxBatchBytes + record.HeaderSize)
	if n := len(l.entries); n > 0 {
		batch = int64(l.entries[n-1].Size)
	}
	return max(0, l.active().size-WriteBytes-batch)
}

// resetToSnapshot deletes all segments, and starts an empty log at the end of the newest snapshot.
// It is used for a new log, and for a log that ends before the snapshot or conflicts with it.
func (l *Log) resetToSnapshot() error {
	for _, s := range l.segments {
		s.close()
		l.old = append(l.old, s.base)
	}
	slices.Sort(l.old)
	// Delete from the last segment to the first, and sync each deletion. A crash then leaves the
	// beginning of the old log, which the next Open recognizes as obsolete. If a crash left the end
	// of the log instead, Open could find a gap, or miss that the remaining batches conflict with
	// the snapshot.
	for _, base := range slices.Backward(l.old) {
		if err := removeSegment(l.fs, l.dir, base); err != nil {
			return err
		}
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
	}
	l.entries, l.changes = nil, nil
	l.segments, l.old, l.epochs = nil, nil, nil
	seg, err := openSegment(l.fs, l.dir, l.snapshot.End)
	if err != nil {
		return err
	}
	l.segments = []*segment{seg}
	// The directory sync in this write also makes the new segment durable.
	return logfile.WriteTopicID(l.fs, l.dir, metadata.MetadataTopicID)
}

// scan reads a segment, adds the batches after the newest snapshot to l.entries, and returns the
// segment's end offset.
func (l *Log) scan(seg *segment, last bool, logger *slog.Logger) (end int64, err error) {
	end = seg.base
	s := record.NewScanner(seg.log, logfile.ScanChunk)
	defer s.Close()
	for pos := int64(0); pos < seg.size; {
		b, size, err := validBatch(s, pos, seg.size)
		if err == nil && b.IsControl() {
			b, err = s.Batch(pos, seg.size)
		}
		// The checksum covers neither the base offset nor the leader epoch, so check both against
		// the previous batch.
		switch {
		case err != nil:
		case b.BaseOffset() != end:
			err = fmt.Errorf("%w: it says offset %d", ErrBadBatch, b.BaseOffset())
		case len(l.entries) > 0 && b.LeaderEpoch() < l.LastEpoch() || b.LeaderEpoch() > MaxEpoch:
			err = fmt.Errorf("%w: it says leader epoch %d after %d", ErrBadBatch, b.LeaderEpoch(), l.LastEpoch())
		}
		if err != nil {
			if !errors.Is(err, ErrBadBatch) {
				return 0, fmt.Errorf("%s at position %d: %w", seg.log.Name(), pos, err)
			}
			return end, cutTail(seg, pos, end, last, err, logger)
		}
		if l.otherHistory(b) {
			return 0, fmt.Errorf("%w: at position %d offset %d of epoch %d", errOtherHistory, pos, b.BaseOffset(), b.LeaderEpoch())
		}
		end = b.NextOffset()
		if b.BaseOffset() >= l.snapshot.End {
			err = l.addEntry(b, int(size), seg, pos, false)
		} else {
			err = seg.index.Add(b, int(size), pos)
		}
		if err != nil {
			return 0, err
		}
		pos += size
	}
	return end, nil
}

// errOtherHistory reports that the segments conflict with the newest snapshot. This happens if a
// follower had uncommitted records, received a snapshot from the leader to replace its log, and
// crashed before deleting the old segments.
var errOtherHistory = errors.New("the log does not match the snapshot")

// otherHistory reports whether the batch b conflicts with the newest snapshot. The snapshot must
// end exactly at the end of a batch of its own epoch, and the next batch must not have an older
// epoch.
func (l *Log) otherHistory(b record.Batch) bool {
	c := l.snapshot
	switch {
	case c.End == 0 || b.NextOffset() < c.End:
		return false
	case b.NextOffset() == c.End:
		return b.LeaderEpoch() != c.Epoch
	case b.BaseOffset() < c.End:
		return true
	}
	return len(l.entries) == 0 && b.LeaderEpoch() < c.Epoch
}

// ErrBadBatch reports bytes that are not a valid batch, for example after a torn write or damage.
var ErrBadBatch = errors.New("no valid batch")

// validBatch verifies the batch at position pos of a file of limit bytes, and returns the batch's
// header and size. The error wraps ErrBadBatch if the bytes are not a valid batch.
func validBatch(s *record.Scanner, pos, limit int64) (record.Batch, int64, error) {
	b, size, err := s.Check(pos, limit)
	if err == nil && (b.LastOffsetDelta() < 0 || b.NextOffset() < b.BaseOffset()) {
		err = fmt.Errorf("%w: it says offsets %d to %d", record.ErrCorrupt, b.BaseOffset(), b.LastOffset())
	}
	if record.IsBadBatch(err) || errors.Is(err, record.ErrOldMagic) {
		err = fmt.Errorf("%w: %w", ErrBadBatch, err)
	}
	return b, size, err
}
