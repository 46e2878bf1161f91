package raft

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
)

const topic = ident.MetadataTopic

// TopicDir is the name of the metadata log's directory.
const TopicDir = topic + "-0"

// entry is one batch of the log, which is one entry of the Raft log.
type entry struct {
	epoch   int32
	offset  int64 // of the batch's first record
	records int32
	voters  bool // it changes the voters
	seg     *segment
	pos     int64
	size    int32
	data    []byte // the batch until the handler has it; nil: it is in the file only

	control     bool
	timestampMs int64
	crc         uint32
}

func (e *entry) next() int64 { return e.offset + int64(e.records) }

// metaLog is the metadata log on disk, with a table in memory of its batches since the newest snapshot. Entry i of the table
// has Raft index first+i. One goroutine owns it. It holds mu for each change, but not during writes and syncs; others read
// under mu.
type metaLog struct {
	mu           sync.RWMutex
	fs           vfs.FS
	dir          string
	segmentBytes int64

	segments []*segment // by base offset, the last one is written to
	old      []int64    // base offsets of the segments before the newest snapshot
	first    uint64     // Raft index of entries[0]
	entries  []entry
	snapshot checkpoint // newest snapshot; its zero value is the empty state before offset 0
	epochs   []epochStart
	base     voterSet   // who voted before entries[0]
	changes  []votersAt // changes of the voters in entries

	lastRead sharedRead
}

// voters returns the voters of the newest change, committed or not.
func (l *metaLog) voters() voterSet {
	if n := len(l.changes); n > 0 {
		return l.changes[n-1].set
	}
	return l.base
}

// votersUpTo returns the voters after an entry.
func (l *metaLog) votersUpTo(index uint64) voterSet {
	set := l.base
	for _, c := range l.changes {
		if c.index <= index {
			set = c.set
		}
	}
	return set
}

// epochStart is a line of leader-epoch-checkpoint.
type epochStart struct {
	epoch  int32
	offset int64
}

func (l *metaLog) endOffset() int64 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].next()
	}
	return l.snapshot.end
}

func (l *metaLog) startOffset() int64 {
	if len(l.old) > 0 {
		return l.old[0]
	}
	return l.segments[0].base
}

func (l *metaLog) lastEpoch() int32 {
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].epoch
	}
	return l.snapshot.epoch
}

func (l *metaLog) active() *segment { return l.segments[len(l.segments)-1] }

// lastIndex is the Raft index of the last entry.
func (l *metaLog) lastIndex() uint64 { return l.first + uint64(len(l.entries)) - 1 }

// at returns the entry at a Raft index of the table.
func (l *metaLog) at(index uint64) *entry { return &l.entries[index-l.first] }

// find returns the Raft index of the batch that ends with an offset.
func (l *metaLog) find(lastOffset int64) (uint64, bool) {
	i, ok := slices.BinarySearchFunc(l.entries, lastOffset, func(e entry, last int64) int {
		return int(e.next() - 1 - last)
	})
	return l.first + uint64(i), ok
}

// writeBytes is how much is written before a sync, plus one batch. The next start writes as much again, see syncLastWrite.
const writeBytes = 1 << 20

// append writes batches and syncs them. First it removes everything from the first one's offset on: Raft replaces entries that
// were never committed.
func (l *metaLog) append(batches []record.Batch) error {
	if err := l.truncate(batches[0].BaseOffset()); err != nil {
		return err
	}
	if err := l.rollIfFull(batches); err != nil {
		return err
	}
	for len(batches) > 0 {
		n, size := 0, 0
		for n < len(batches) && size < writeBytes {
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
func (l *metaLog) write(batches []record.Batch) error {
	seg := l.active()
	buf, pos := []byte(batches[0]), seg.size
	if len(batches) > 1 {
		buf = nil
		for _, b := range batches {
			buf = append(buf, b...)
		}
	}
	if err := seg.write(buf); err != nil {
		return err
	}
	if err := seg.log.Sync(); err != nil {
		return err
	}
	for _, b := range batches {
		if b.BaseOffset() != l.endOffset() {
			return fmt.Errorf("batch at offset %d at the end of a log that ends at %d", b.BaseOffset(), l.endOffset())
		}
		if err := l.enter(b, len(b), seg, pos, true); err != nil {
			return err
		}
		pos += int64(len(b))
	}
	return nil
}

// enter adds a written batch to the table, the indexes and the epochs. keep says that it is new. Otherwise b may be the header
// alone, unless it is a control batch.
func (l *metaLog) enter(b record.Batch, size int, seg *segment, pos int64, keep bool) error {
	e := entry{
		epoch: b.LeaderEpoch(), offset: b.BaseOffset(), records: b.LastOffsetDelta() + 1,
		seg: seg, pos: pos, size: int32(size),
		control: b.IsControl(), timestampMs: b.MaxTimestamp(), crc: b.CRC(),
	}
	if keep {
		e.data = b
	}
	set, changed, err := votersOf(b, l.voters())
	if err != nil {
		return fmt.Errorf("%w: %s at position %d, offset %d: control records: %v", journal.ErrCorrupt, seg.log.Name(), pos, e.offset, err)
	}
	e.voters, set.offset = changed, e.offset
	l.mu.Lock()
	l.entries = append(l.entries, e)
	if changed {
		l.changes = append(l.changes, votersAt{l.lastIndex(), set})
	}
	newEpoch := l.noteEpoch(e.epoch, e.offset)
	l.mu.Unlock()
	if newEpoch && keep {
		if err := l.writeEpochs(); err != nil {
			return err
		}
	}
	return seg.index.Add(b, size, pos)
}

// read returns the batch of an entry.
func (l *metaLog) read(e *entry) (record.Batch, error) {
	if e.data != nil {
		return e.data, nil
	}
	return readEntries([]entry{*e})
}

// readEntries returns the batches of consecutive entries, with one read for each segment. An entry is in its file before it is in the table.
func readEntries(entries []entry) ([]byte, error) {
	var batches []byte
	for len(entries) > 0 {
		n, size := 0, 0
		for n < len(entries) && entries[n].seg == entries[0].seg {
			size += int(entries[n].size)
			n++
		}
		batches = append(batches, make([]byte, size)...)
		if err := readOfSegment(entries[:n], batches[len(batches)-size:]); err != nil {
			return nil, err
		}
		entries = entries[n:]
	}
	return batches, nil
}

// readOfSegment fills buf with consecutive entries of one segment, and checks each.
func readOfSegment(entries []entry, buf []byte) error {
	file := entries[0].seg.log
	if _, err := file.ReadAt(buf, entries[0].pos); err != nil {
		return fmt.Errorf("%s at position %d: %w", file.Name(), entries[0].pos, err)
	}
	for _, e := range entries {
		if err := record.Batch(buf[:e.size]).CheckCRC(); err != nil {
			return fmt.Errorf("%w: %s at position %d, offset %d: %v", journal.ErrCorrupt, file.Name(), e.pos, e.offset, err)
		}
		buf = buf[e.size:]
	}
	return nil
}

// release frees the bytes of entries that the handler has; the file has them.
func (l *metaLog) release(through uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := through; i >= l.first && len(l.entries) > 0; i-- {
		if e := l.at(i); e.data == nil {
			return
		} else {
			e.data = nil
		}
	}
}

// truncate removes the batches from an offset on, which must be the start of a batch.
func (l *metaLog) truncate(offset int64) error {
	n := len(l.entries)
	for n > 0 && l.entries[n-1].offset >= offset {
		n--
	}
	if n == len(l.entries) {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	cut := l.entries[n]
	for k := len(l.changes); k > 0 && l.changes[k-1].index >= l.first+uint64(n); k-- {
		l.changes = l.changes[:k-1]
	}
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
	for k := len(l.epochs); k > 0 && l.epochs[k-1].offset >= offset; k-- {
		l.epochs = l.epochs[:k-1]
	}
	return cut.seg.cut(cut.pos)
}

func (l *metaLog) rollIfFull(batches []record.Batch) error {
	size := l.active().size
	for _, b := range batches {
		size += int64(len(b))
	}
	if size <= l.segmentBytes || l.active().size == 0 {
		return nil
	}
	return l.roll()
}

// roll starts a new segment at the end of the log.
func (l *metaLog) roll() error {
	if l.active().size == 0 {
		return nil
	}
	if err := l.active().index.Seal(); err != nil {
		return err
	}
	seg, err := openSegment(l.fs, l.dir, l.endOffset())
	if err != nil {
		return err
	}
	l.mu.Lock()
	l.segments = append(l.segments, seg)
	l.mu.Unlock()
	return l.fs.SyncDir(l.dir)
}

// noteEpoch stores where an epoch begins, and reports whether it is new.
func (l *metaLog) noteEpoch(epoch int32, offset int64) bool {
	if n := len(l.epochs); n > 0 && l.epochs[n-1].epoch >= epoch {
		return false
	}
	l.epochs = append(l.epochs, epochStart{epoch, offset})
	return true
}

// writeEpochs writes leader-epoch-checkpoint for Kafka. gregor does not read the file, and knows only the epochs since the
// snapshot that it started with. If the log begins earlier, the list is empty, and Kafka rebuilds it.
func (l *metaLog) writeEpochs() error {
	var b strings.Builder
	epochs := l.epochs
	if len(epochs) > 0 && epochs[0].offset > l.startOffset() {
		epochs = nil
	}
	fmt.Fprintf(&b, "0\n%d\n", len(epochs))
	for _, e := range epochs {
		fmt.Fprintf(&b, "%d %d\n", e.epoch, e.offset)
	}
	return vfs.ReplaceFile(l.fs, filepath.Join(l.dir, "leader-epoch-checkpoint"), []byte(b.String()), vfs.Unsynced)
}

// compact makes a snapshot the start of the table. clean removes the files.
func (l *metaLog) compact(c checkpoint) error {
	if c.index < l.first {
		return nil
	}
	base := l.votersUpTo(c.index)
	l.mu.Lock()
	l.entries = slices.Clone(l.entries[c.index-l.first+1:])
	l.first = c.index + 1
	l.snapshot = c
	l.base = base
	l.changes = slices.DeleteFunc(l.changes, func(v votersAt) bool { return v.index <= c.index })
	l.mu.Unlock()
	if err := l.roll(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.segments) > 1 && l.segments[1].base <= c.end {
		l.segments[0].close()
		l.old = append(l.old, l.segments[0].base)
		l.segments = l.segments[1:]
	}
	return nil
}

// clean removes the oldest snapshots, and the log before the oldest remaining one, while they exceed the retention
// configuration. The newest snapshot always stays.
func (l *metaLog) clean(retentionBytes, retentionMs, nowMs int64) error {
	kept, err := listCheckpoints(l.fs, l.dir)
	if err != nil {
		return err
	}
	for len(kept) > 1 {
		total, err := l.diskBytes(kept)
		if err != nil {
			return err
		}
		header, err := readCheckpointHeader(l.fs, filepath.Join(l.dir, kept[0].name()))
		tooOld := err == nil && retentionMs >= 0 && nowMs-header.lastContainedMs > retentionMs
		if !tooOld && (retentionBytes < 0 || total <= retentionBytes) {
			break
		}
		if err := l.fs.Remove(filepath.Join(l.dir, kept[0].name())); err != nil {
			return err
		}
		kept = kept[1:]
		for len(l.old) > 0 && l.nextBase() <= kept[0].end {
			if err := removeSegment(l.fs, l.dir, l.old[0]); err != nil {
				return err
			}
			l.old = l.old[1:]
		}
	}
	return l.fs.SyncDir(l.dir)
}

// nextBase returns the base offset of the second oldest segment.
func (l *metaLog) nextBase() int64 {
	if len(l.old) > 1 {
		return l.old[1]
	}
	return l.segments[0].base
}

func (l *metaLog) diskBytes(kept []checkpoint) (total int64, err error) {
	names := make([]string, 0, len(kept)+len(l.old))
	for _, c := range kept {
		names = append(names, c.name())
	}
	for _, base := range l.old {
		names = append(names, segmentName(base, ".log"))
	}
	for _, name := range names {
		info, err := l.fs.Stat(filepath.Join(l.dir, name))
		if err != nil {
			return 0, err
		}
		total += info.Size()
	}
	for _, s := range l.segments {
		total += s.size
	}
	return total, nil
}

func (l *metaLog) close() {
	for _, s := range l.segments {
		s.close()
	}
}
