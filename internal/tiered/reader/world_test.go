package reader

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// world is the test fixture. It has a Reader, an in-memory remote store and the remote segment
// metadata, and runs on a simulated clock.
type world struct {
	t      *testing.T
	store  *storetest.Memory
	bucket *layout.Bucket
	board  *health.Board
	reader *Reader
	plugin bool // store segments without checksums, as Aiven's plugin does

	mu    sync.Mutex
	state catalog.State
}

type setup struct {
	reader Options
	layout layout.Options
	plugin bool
}

func run(t *testing.T, s setup, test func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, store: storetest.NewMemory(), board: &health.Board{}, plugin: s.plugin}
		w.bucket = layout.New(w.store, s.layout)
		s.reader.Bucket = w.bucket
		s.reader.Catalog = w
		s.reader.Board = w.board
		w.reader = New(s.reader)
		defer w.expectNothingLeaks()
		test(w)
	})
}

// withBothWriters runs a test twice: on remote segments written by gregor, and on segments in the
// format of Aiven's tiered storage plugin.
func withBothWriters(t *testing.T, s setup, test func(w *world)) {
	for name, plugin := range map[string]bool{"gregor": false, "plugin": true} {
		s.plugin = plugin
		t.Run(name, func(t *testing.T) { run(t, s, test) })
	}
}

// expectNothingLeaks lets the reader go idle, after which it must hold no memory and no timer.
func (w *world) expectNothingLeaks() {
	defer w.reader.Close()
	time.Sleep(unreadableMemory + time.Hour)
	s := w.reader.Stats()
	if s.CacheBytes != 0 || s.IndexBytes != 0 || s.ResponseBytes != 0 || s.Queued != 0 || s.Downloading != 0 {
		w.t.Errorf("an idle reader has %d bytes of pages, %d of indexes, %d of responses, and %d jobs",
			s.CacheBytes, s.IndexBytes, s.ResponseBytes, s.Queued+s.Downloading)
	}
	w.reader.mu.Lock()
	defer w.reader.mu.Unlock()
	if !w.reader.closed && (w.reader.sweeper != nil || w.reader.jobs.timer != nil) {
		w.t.Error("an idle reader has a timer")
	}
}

func (w *world) View(p tiered.Partition) (catalog.View, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.state.View(p), nil
}

func (w *world) Sync(context.Context, tiered.Partition) error { return nil }

func (w *world) record(kind catalog.Kind, s tiered.Segment, state tiered.State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s.State = state
	if err := w.state.Apply(catalog.Record{Kind: kind, Segment: s}); err != nil {
		w.t.Fatal(err)
	}
}

// testLog is a fake partition log. A test appends batches to it, and then turns them into remote
// segments.
type testLog struct {
	w               *world
	partition       tiered.Partition
	start, localEnd int64
	end             int64
	epochs          []logfile.EpochStart
	batches         []record.Batch
	aborted         []logfile.AbortedTxn
	open            map[int64]int64 // the first offset of each producer's transaction
	beforeAborted   func()          // a hook that runs once, at the start of LocalAborted
}

func (w *world) newLog(topic string, index int32) *testLog {
	p := tiered.Partition{Topic: topic, Index: index}
	copy(p.TopicID[:], topic)
	return &testLog{w: w, partition: p, epochs: []logfile.EpochStart{{}}, open: map[int64]int64{}}
}

func (l *testLog) RemoteTopic() string          { return l.partition.Topic }
func (l *testLog) TopicID() [16]byte            { return l.partition.TopicID }
func (l *testLog) Partition() int32             { return l.partition.Index }
func (l *testLog) StartOffset() int64           { return l.start }
func (l *testLog) LocalStartOffset() int64      { return l.localEnd }
func (l *testLog) EndOffset() int64             { return l.end }
func (l *testLog) Epochs() []logfile.EpochStart { return l.epochs }
func (l *testLog) epoch() int32                 { return l.epochs[len(l.epochs)-1].Epoch }

func (l *testLog) LocalAborted(from, end int64) ([]logfile.AbortedTxn, error) {
	if before := l.beforeAborted; before != nil {
		l.beforeAborted = nil
		before()
	}
	txns, _ := log.AppendAborted(nil, markersBetween(l.aborted, l.localEnd, l.end), from, end)
	return txns, nil
}

func timeOf(offset int64) int64 { return 1000 + 10*offset }

// write appends count batches. Each has two records, and about size bytes in total. The batches are
// transactional unless the producer id is 0.
func (l *testLog) write(count, size int, producer int64) {
	value := make([]byte, size/2)
	for range count {
		o := record.BuilderOptions{BaseOffset: l.end, LeaderEpoch: l.epoch()}
		if producer != 0 {
			o.Producer = &record.Producer{ID: producer}
			o.Transactional = true
			if _, isOpen := l.open[producer]; !isOpen {
				l.open[producer] = l.end
			}
		}
		copy(value, fmt.Sprint(l.end, l.epoch()))
		b := record.NewBuilder(o)
		b.Append(timeOf(l.end), nil, value)
		b.Append(timeOf(l.end+1), nil, value)
		l.batches = append(l.batches, b.Build())
		l.end += 2
	}
}

func (l *testLog) endTransaction(producer int64, commit bool) {
	marker := record.EndTxnBatch(producer, 0, commit, 0, timeOf(l.end))
	marker.SetBaseOffset(l.end)
	marker.SetLeaderEpoch(l.epoch())
	l.batches = append(l.batches, marker)
	txn := logfile.AbortedTxn{ProducerID: producer, FirstOffset: l.open[producer], LastOffset: l.end, LastStableOffset: l.end + 1}
	delete(l.open, producer)
	for _, first := range l.open {
		txn.LastStableOffset = min(txn.LastStableOffset, first)
	}
	if !commit {
		l.aborted = append(l.aborted, txn)
	}
	l.end++
}

func (l *testLog) elect(epoch int32) {
	l.epochs = append(l.epochs, logfile.EpochStart{Epoch: epoch, Start: l.end})
}

// truncate removes the records from an offset on, as an unclean election does.
func (l *testLog) truncate(offset int64) {
	l.batches = l.between(0, offset)
	l.aborted = slices.Clone(markersBetween(l.aborted, 0, offset))
	l.end = offset
	l.localEnd = min(l.localEnd, offset)
}

// between returns the batches that overlap the offset range [from, end).
func (l *testLog) between(from, end int64) []record.Batch {
	return slices.DeleteFunc(slices.Clone(l.batches), func(b record.Batch) bool { return b.LastOffset() < from || b.BaseOffset() >= end })
}

// seal copies the local records to the store, and deletes them locally.
func (l *testLog) seal() tiered.Segment { return l.copyRange(l.localEnd, l.end) }

func (l *testLog) copyRange(first, end int64) tiered.Segment {
	s, c, records := l.describe(first, end)
	l.store(s, c, records)
	l.localEnd = max(l.localEnd, end)
	return s
}

func (l *testLog) describe(first, end int64) (tiered.Segment, *log.SegmentCopy, []byte) {
	s := tiered.Segment{Partition: l.partition, ID: ident.NewUUID(), First: first, Last: end - 1}
	c := &log.SegmentCopy{}
	var records []byte
	for _, b := range l.between(first, end) {
		relative := uint32(b.LastOffset() - first)
		if len(records) > 0 {
			c.Indexes.Offsets = binary.BigEndian.AppendUint32(c.Indexes.Offsets, relative)
			c.Indexes.Offsets = binary.BigEndian.AppendUint32(c.Indexes.Offsets, uint32(len(records)))
		}
		if b.MaxTimestamp() > s.MaxTimestamp {
			s.MaxTimestamp = b.MaxTimestamp()
			c.Indexes.Times = binary.BigEndian.AppendUint64(c.Indexes.Times, uint64(s.MaxTimestamp))
			c.Indexes.Times = binary.BigEndian.AppendUint32(c.Indexes.Times, relative)
		}
		records = append(records, b...)
	}
	for _, txn := range markersBetween(l.aborted, first, end) {
		c.Indexes.Transactions = txn.AppendTo(c.Indexes.Transactions)
	}
	c.Indexes.Epochs = fmt.Appendf(nil, "0\n%d\n", len(l.epochs))
	for i, e := range l.epochs {
		c.Indexes.Epochs = fmt.Appendf(c.Indexes.Epochs, "%d %d\n", e.Epoch, e.Start)
		if e.Start < end && (i+1 == len(l.epochs) || l.epochs[i+1].Start > first) {
			s.Epochs = append(s.Epochs, logfile.EpochStart{Epoch: e.Epoch, Start: max(e.Start, first)})
		}
	}
	c.Indexes.Producers = emptySnapshot()
	s.TxnIndexEmpty = c.Indexes.Transactions == nil
	s.Size = int64(len(records))
	c.Size = s.Size
	return s, c, records
}

func emptySnapshot() []byte {
	count := make([]byte, 4)
	sum := crc32.Checksum(count, crc32.MakeTable(crc32.Castagnoli))
	return append(binary.BigEndian.AppendUint32([]byte{0, 1}, sum), count...)
}

func (l *testLog) store(s tiered.Segment, c *log.SegmentCopy, records []byte) {
	l.w.record(catalog.UpdateSegment, l.upload(s, c, records), tiered.CopyFinished)
}

// upload writes a complete segment to the remote store, but leaves its metadata in the state
// CopyStarted.
func (l *testLog) upload(s tiered.Segment, c *log.SegmentCopy, records []byte) tiered.Segment {
	w := l.w
	c.Records = io.NopCloser(bytes.NewReader(records))
	if _, err := w.bucket.Upload(w.t.Context(), s, c); err != nil {
		w.t.Fatal(err)
	}
	if w.plugin {
		key := w.bucket.Keys(s).Indexes
		indexes, _ := w.store.Bytes(key)
		w.store.SetBytes(key, indexes[:bytes.LastIndex(indexes, []byte("gregor"))])
	}
	w.record(catalog.AddSegment, s, tiered.CopyStarted)
	return s
}

// fill writes the given number of remote segments. The count argument is the number of batches in
// each.
func (l *testLog) fill(segments, count, size int) []tiered.Segment {
	var sealed []tiered.Segment
	for range segments {
		l.write(count, size, 0)
		sealed = append(sealed, l.seal())
	}
	return sealed
}

func (l *testLog) query(offset int64, maxBytes int) log.RemoteRead {
	return log.RemoteRead{Offset: offset, Limit: l.end, MaxBytes: maxBytes, AtLeastOne: true}
}

// read waits for records, as a long poll does.
func (l *testLog) read(q log.RemoteRead) ([]record.Batch, []logfile.AbortedTxn, error) {
	ctx, cancel := context.WithTimeout(l.w.t.Context(), 10*time.Minute)
	defer cancel()
	for {
		got, err := l.w.reader.Read(l, q)
		if got.Pending == nil {
			return l.batchesOf(got.Slice), got.Aborted, err
		}
		if err := log.Await(ctx, got.Pending); err != nil {
			l.w.t.Fatalf("the read of offset %d makes no progress", q.Offset)
		}
		// Let all background jobs that are due at this simulated instant finish first.
		time.Sleep(time.Nanosecond)
	}
}

func (l *testLog) batchesOf(slice log.Slice) []record.Batch {
	defer slice.Close()
	data, err := slice.Bytes()
	var batches []record.Batch
	for err == nil && len(data) > 0 {
		var b record.Batch
		b, data, err = record.Next(data)
		batches = append(batches, b)
	}
	if err != nil {
		l.w.t.Fatal(err)
	}
	return batches
}

// expectNext checks that got matches the log's batches starting at offset. It returns the offset
// that follows the last batch.
func (l *testLog) expectNext(offset int64, got []record.Batch) int64 {
	l.w.t.Helper()
	i, _ := slices.BinarySearchFunc(l.batches, offset, func(b record.Batch, offset int64) int { return int(b.LastOffset() - offset) })
	want := l.batches[i:min(i+len(got), len(l.batches))]
	if len(got) == 0 || !slices.EqualFunc(got, want, func(a, b record.Batch) bool { return bytes.Equal(a, b) }) {
		l.w.t.Fatalf("the %d batches that were read at offset %d are not those of the log", len(got), offset)
	}
	return got[len(got)-1].NextOffset()
}

// consume reads remote records from the given offset, until it reaches the local log or gets an
// error. It returns the offset that it has reached.
func (l *testLog) consume(offset int64, maxBytes int) (int64, error) {
	l.w.t.Helper()
	for offset < l.localEnd {
		got, _, err := l.read(l.query(offset, maxBytes))
		if err != nil {
			return offset, err
		}
		offset = l.expectNext(offset, got)
	}
	return offset, nil
}

func (l *testLog) mustConsume(offset int64, maxBytes int) {
	l.w.t.Helper()
	if stop, err := l.consume(offset, maxBytes); err != nil {
		l.w.t.Fatalf("at offset %d: %v", stop, err)
	}
}

// forget sleeps until everything in the reader's caches has expired.
func (w *world) forget() { time.Sleep(segmentIdleTime + 2*sweepInterval) }

func (w *world) expectProblems(want ...health.Kind) {
	w.t.Helper()
	var got []health.Kind
	for _, p := range w.board.Problems() {
		got = append(got, p.Kind)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("the problems are %v, want %v", w.board.Problems(), want)
	}
}
