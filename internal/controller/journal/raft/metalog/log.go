package metalog

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sort"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

// TopicDir is the name of the metadata log's directory.
const TopicDir = logfile.MetadataTopicDir

// Entry describes one batch of the log, which is also one Raft entry.
type Entry struct {
	Epoch         int32
	Offset        int64 // Offset is the offset of the batch's first record.
	records       int32
	ChangesVoters bool
	seg           *segment
	pos           int64
	Size          int32
	data          []byte // data caches the bytes of a new batch until Release.

	control     bool
	timestampMs int64
	crc         uint32
}

// End returns the offset after the entry's last record.
func (e *Entry) End() int64 { return e.Offset + int64(e.records) }

// Log is the metadata log on disk, with an in-memory table of the batches after the newest
// snapshot. One goroutine owns a Log. Other goroutines may call only Fetch, OlderBatch and
// ReadSnapshot.
type Log struct {
	// mu protects the entries and the open segments from concurrent readers. The owning goroutine
	// locks it to change them, and reads them without the lock. It is not held while appended
	// batches are written and synced.
	mu           sync.RWMutex
	fs           vfs.FS
	dir          string
	segmentBytes int64

	// segments contains the open segments, ordered by base offset. Appends go to the last segment.
	segments []*segment
	// old contains the base offsets of the closed segments, which the newest snapshot covers
	// completely.
	old []int64
	// first is the Raft index of entries[0].
	first   uint64
	entries []Entry
	// snapshot is the newest snapshot. Its zero value stands for the empty state before offset 0.
	snapshot Checkpoint
	epochs   []logfile.EpochStart
	base     VoterSet   // base is the voter set before entries[0].
	changes  []votersAt // changes lists the entries that change the voter set.

	lastRead sharedRead
}

// EndOffset returns the offset of the next record to be appended.
func (l *Log) EndOffset() int64 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].End()
	}
	return l.snapshot.End
}

// StartOffset returns the base offset of the oldest segment on disk.
func (l *Log) StartOffset() int64 {
	if len(l.old) > 0 {
		return l.old[0]
	}
	return l.segments[0].base
}

// LastEpoch returns the epoch of the last entry, or of the snapshot if there are no entries.
func (l *Log) LastEpoch() int32 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].Epoch
	}
	return l.snapshot.Epoch
}

func (l *Log) active() *segment { return l.segments[len(l.segments)-1] }

// Snapshot returns the newest snapshot, or the zero Checkpoint if there is none.
func (l *Log) Snapshot() Checkpoint { return l.snapshot }

// FirstIndex returns the Raft index of the first entry after the newest snapshot.
func (l *Log) FirstIndex() uint64 { return l.first }

// LastIndex returns the Raft index of the last entry, or of the snapshot if there are no entries.
func (l *Log) LastIndex() uint64 { return l.first + uint64(len(l.entries)) - 1 }

// At returns the entry at a Raft index, which must be between FirstIndex and LastIndex. The caller
// must not modify the entry.
func (l *Log) At(index uint64) *Entry { return &l.entries[index-l.first] }

// IndexUpTo returns the Raft index of the last batch that ends at or before offset. It returns 0 if
// offset is before the end of the snapshot.
func (l *Log) IndexUpTo(offset int64) uint64 {
	if offset < l.snapshot.End {
		return 0
	}
	return l.first - 1 + uint64(sort.Search(len(l.entries), func(i int) bool { return l.entries[i].End() > offset }))
}

// OffsetAfter returns the end offset of the batch at a Raft index. The result is clamped to the
// range from the snapshot's end to the log's end.
func (l *Log) OffsetAfter(index uint64) int64 {
	switch {
	case index < l.first:
		return l.snapshot.End
	case index > l.LastIndex():
		return l.EndOffset()
	}
	return l.At(index).End()
}

// WriteBytes is the size at which Append ends a write and syncs it. So a crash can tear only the
// last WriteBytes of the log, plus one batch. Recovery relies on this to tell a torn write from
// corruption; see cutTail and syncLastWrite.
const WriteBytes = 1 << 20

// Append writes one or more consecutive batches, and syncs them. If the first batch starts before
// the end of the log, Append first truncates the log at that offset, which is how a leader replaces
// uncommitted entries.
func (l *Log) Append(batches []record.Batch) error {
	if err := l.Truncate(batches[0].BaseOffset()); err != nil {
		return err
	}
	if err := l.rollIfFull(batches); err != nil {
		return err
	}
	for len(batches) > 0 {
		n, size := 0, 0
		for n < len(batches) && size < WriteBytes {
			size += len(batches[n])
			n++
		}
		if err := l.write(batches[:n]); err != nil {
			return err
		}
		batches = batches[n:]
	}
	return nil
}

// write appends batches with a single write and a single sync.
func (l *Log) write(batches []record.Batch) error {
	seg := l.active()
	buf, pos := []byte(batches[0]), seg.size
	if len(batches) > 1 {
		buf = slices.Concat(batches...)
	}
	if err := seg.write(buf); err != nil {
		return err
	}
	// Sync before the batches are added to l.entries, where readers and Raft treat them as durable.
	// Syncing every write also ensures that a power failure can tear only the last write.
	if err := seg.log.Sync(); err != nil {
		return err
	}
	for _, b := range batches {
		if b.BaseOffset() != l.EndOffset() {
			return fmt.Errorf("batch at offset %d at the end of a log that ends at %d", b.BaseOffset(), l.EndOffset())
		}
		if err := l.addEntry(b, len(b), seg, pos, true); err != nil {
			return err
		}
		pos += int64(len(b))
	}
	return nil
}

// addEntry adds a stored batch to l.entries, the segment's indexes and the list of epochs.
//
// The keep argument is true for a newly appended batch, whose bytes are then cached. It is false
// for a batch that is read during recovery. In that case b needs to contain only the header of a
// data batch, but all of a control batch.
func (l *Log) addEntry(b record.Batch, size int, seg *segment, pos int64, keep bool) error {
	e := Entry{
		Epoch: b.LeaderEpoch(), Offset: b.BaseOffset(), records: b.LastOffsetDelta() + 1,
		seg: seg, pos: pos, Size: int32(size),
		control: b.IsControl(), timestampMs: b.MaxTimestamp(), crc: b.CRC(),
	}
	if keep {
		e.data = b
	}
	set, changed, err := VotersAfter(b, l.Voters())
	if err != nil {
		return fmt.Errorf("%w: %s at position %d, offset %d: control records: %v", journal.ErrCorrupt, seg.log.Name(), pos, e.Offset, err)
	}
	e.ChangesVoters, set.Offset = changed, e.Offset
	l.mu.Lock()
	l.entries = append(l.entries, e)
	if changed {
		l.changes = append(l.changes, votersAt{l.LastIndex(), set})
	}
	newEpoch := l.noteEpoch(e.Epoch, e.Offset)
	l.mu.Unlock()
	if newEpoch && keep {
		if err := l.writeEpochs(); err != nil {
			return err
		}
	}
	return seg.index.Add(b, size, pos)
}

// Release drops the cached bytes of the entries up to and including the given Raft index. Later
// reads use the file.
func (l *Log) Release(through uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := through; i >= l.first && len(l.entries) > 0 && l.At(i).data != nil; i-- {
		l.At(i).data = nil
	}
}

// Truncate durably removes the batches from offset on. offset must be the start of a batch.
func (l *Log) Truncate(offset int64) error {
	n := len(l.entries)
	for n > 0 && l.entries[n-1].Offset >= offset {
		n--
	}
	if n == len(l.entries) {
		return nil
	}
	// Hold the lock while the files shrink, so that no concurrent Fetch reads a closed segment or
	// removed bytes.
	l.mu.Lock()
	defer l.mu.Unlock()
	cut := l.entries[n]
	l.changes = slices.DeleteFunc(l.changes, func(c votersAt) bool { return c.index >= l.first+uint64(n) })
	l.entries = l.entries[:n]
	for l.active() != cut.seg {
		gone := l.active()
		gone.close()
		if err := removeSegment(l.fs, l.dir, gone.base); err != nil {
			return err
		}
		// Remove the segments from the last to the first, and sync each removal, so that a crash
		// always leaves a prefix of the old log. Without the sync, a power failure could bring back
		// a removed segment. If there is a gap before that segment, Open would refuse the log. If
		// its offsets happen to fit, its stale batches would become part of the log again.
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
		l.segments = l.segments[:len(l.segments)-1]
	}
	l.epochs = slices.DeleteFunc(l.epochs, func(e logfile.EpochStart) bool { return e.Start >= offset })
	return cut.seg.cut(cut.pos)
}

func (l *Log) rollIfFull(batches []record.Batch) error {
	size := l.active().size
	for _, b := range batches {
		size += int64(len(b))
	}
	if size <= l.segmentBytes {
		return nil
	}
	return l.roll()
}

// roll starts a new segment at the end of the log.
func (l *Log) roll() error {
	if l.active().size == 0 {
		return nil
	}
	if err := l.active().index.Seal(); err != nil {
		return err
	}
	seg, err := openSegment(l.fs, l.dir, l.EndOffset())
	if err != nil {
		// Remove any files of the new segment, because appends may continue in the old segment. The
		// two segments would then overlap, and the next Open would refuse the log as corrupt.
		return errors.Join(err, removeSegment(l.fs, l.dir, l.EndOffset()), l.fs.SyncDir(l.dir))
	}
	l.mu.Lock()
	l.segments = append(l.segments, seg)
	l.mu.Unlock()
	// Sync the directory before the segment is used. Syncing the file alone would not keep a power
	// failure from removing it together with acknowledged batches.
	return l.fs.SyncDir(l.dir)
}

// noteEpoch records offset as the start of epoch if the epoch is new, and reports whether it was
// new.
func (l *Log) noteEpoch(epoch int32, offset int64) bool {
	if n := len(l.epochs); n > 0 && l.epochs[n-1].Epoch >= epoch {
		return false
	}
	l.epochs = append(l.epochs, logfile.EpochStart{Epoch: epoch, Start: offset})
	return true
}

// writeEpochs writes leader-epoch-checkpoint, which only Apache Kafka reads. The Log knows only the
// epochs after the snapshot from which it was opened. If older segments exist, writeEpochs writes
// an empty list, and Apache Kafka rebuilds the file.
func (l *Log) writeEpochs() error {
	epochs := l.epochs
	if len(epochs) > 0 && epochs[0].Start > l.StartOffset() {
		epochs = nil
	}
	path := filepath.Join(l.dir, logfile.EpochCheckpointFile)
	return vfs.ReplaceFile(l.fs, path, logfile.EncodeEpochCheckpoint(epochs), vfs.Unsynced)
}

// Close closes the files. It needs no sync, because every append was synced.
func (l *Log) Close() {
	for _, s := range l.segments {
		s.close()
	}
}
