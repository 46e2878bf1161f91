package metalog

import (
	"fmt"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
)

// TopicDir is the name of the metadata log's directory.
const TopicDir = ident.MetadataTopic + "-0"

// Entry is one batch of the log, which is one entry of the Raft log.
type Entry struct {
	Epoch         int32
	Offset        int64 // of the batch's first record
	records       int32
	ChangesVoters bool // it changes the voters
	seg           *segment
	pos           int64
	Size          int32
	data          []byte // the batch until the handler has it; nil: it is in the file only

	control     bool
	timestampMs int64
	crc         uint32
}

func (e *Entry) End() int64 { return e.Offset + int64(e.records) }

// Log is the metadata log on disk, with a table in memory of its batches since the newest snapshot. Entry i of the table
// has Raft index first+i. One goroutine owns it. It holds mu for each change, but not during writes and syncs; others read
// under mu.
type Log struct {
	mu           sync.RWMutex
	fs           vfs.FS
	dir          string
	segmentBytes int64

	segments []*segment // by base offset, the last one is written to
	old      []int64    // base offsets of the segments before the newest snapshot
	first    uint64     // Raft index of entries[0]
	entries  []Entry
	snapshot Checkpoint // newest snapshot; its zero value is the empty state before offset 0
	epochs   []epochStart
	base     VoterSet   // who voted before entries[0]
	changes  []votersAt // changes of the voters in entries

	lastRead sharedRead
}

// epochStart is a line of leader-epoch-checkpoint.
type epochStart struct {
	epoch  int32
	offset int64
}

func (l *Log) EndOffset() int64 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].End()
	}
	return l.snapshot.End
}

func (l *Log) StartOffset() int64 {
	if len(l.old) > 0 {
		return l.old[0]
	}
	return l.segments[0].base
}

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

// LastIndex is the Raft index of the last entry.
func (l *Log) LastIndex() uint64 { return l.first + uint64(len(l.entries)) - 1 }

// At returns the entry at a Raft index of the table.
func (l *Log) At(index uint64) *Entry { return &l.entries[index-l.first] }

// IndexUpTo returns the index of the last batch that ends at or before an offset; 0 if that is inside the snapshot.
func (l *Log) IndexUpTo(offset int64) uint64 {
	if offset < l.snapshot.End {
		return 0
	}
	return l.first - 1 + uint64(sort.Search(len(l.entries), func(i int) bool { return l.entries[i].End() > offset }))
}

// OffsetAfter returns the offset after the batch with a Raft index, within the limits of the table.
func (l *Log) OffsetAfter(index uint64) int64 {
	switch {
	case index < l.first:
		return l.snapshot.End
	case index > l.LastIndex():
		return l.EndOffset()
	}
	return l.At(index).End()
}

// WriteBytes is how much is written before a sync, plus one batch. The next start writes as much again, see syncLastWrite.
const WriteBytes = 1 << 20

// Append writes batches and syncs them. First it removes everything from the first one's offset on: Raft replaces entries that
// were never committed.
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

// write does one write and one sync of append.
func (l *Log) write(batches []record.Batch) error {
	seg := l.active()
	buf, pos := []byte(batches[0]), seg.size
	if len(batches) > 1 {
		buf = slices.Concat(batches...)
	}
	if err := seg.write(buf); err != nil {
		return err
	}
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

// addEntry adds a written batch to the table, the indexes and the epochs. keep says that it is new. Otherwise b may be the header
// alone, unless it is a control batch.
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

// Release frees the bytes of entries that the handler has; the file has them.
func (l *Log) Release(through uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := through; i >= l.first && len(l.entries) > 0 && l.At(i).data != nil; i-- {
		l.At(i).data = nil
	}
}

// Truncate removes the batches from an offset on, which must be the start of a batch.
func (l *Log) Truncate(offset int64) error {
	n := len(l.entries)
	for n > 0 && l.entries[n-1].Offset >= offset {
		n--
	}
	if n == len(l.entries) {
		return nil
	}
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
		// If a power failure restored the segment, it would follow a gap, or replace new records.
		if err := l.fs.SyncDir(l.dir); err != nil {
			return err
		}
		l.segments = l.segments[:len(l.segments)-1]
	}
	l.epochs = slices.DeleteFunc(l.epochs, func(e epochStart) bool { return e.offset >= offset })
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
		return err
	}
	l.mu.Lock()
	l.segments = append(l.segments, seg)
	l.mu.Unlock()
	return l.fs.SyncDir(l.dir)
}

// noteEpoch stores where an epoch begins, and reports whether it is new.
func (l *Log) noteEpoch(epoch int32, offset int64) bool {
	if n := len(l.epochs); n > 0 && l.epochs[n-1].epoch >= epoch {
		return false
	}
	l.epochs = append(l.epochs, epochStart{epoch, offset})
	return true
}

// writeEpochs writes leader-epoch-checkpoint for Kafka. gregor does not read the file, and knows only the epochs since the
// snapshot that it started with. If the log begins earlier, the list is empty, and Kafka rebuilds it.
func (l *Log) writeEpochs() error {
	var b strings.Builder
	epochs := l.epochs
	if len(epochs) > 0 && epochs[0].offset > l.StartOffset() {
		epochs = nil
	}
	fmt.Fprintf(&b, "0\n%d\n", len(epochs))
	for _, e := range epochs {
		fmt.Fprintf(&b, "%d %d\n", e.epoch, e.offset)
	}
	return vfs.ReplaceFile(l.fs, filepath.Join(l.dir, "leader-epoch-checkpoint"), []byte(b.String()), vfs.Unsynced)
}

func (l *Log) Close() {
	for _, s := range l.segments {
		s.close()
	}
}
