package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
)

// fakeTier is a remote tier in memory, for one partition.
type fakeTier struct {
	segments []remoteSegment
	err      error         // if set, every call returns this error
	arrived  chan struct{} // if not nil, downloads stay pending until it is closed
	onSearch func()        // is called by OffsetForTimestamp

	lacksBelow int64 // StateAt returns this value in RemoteState.LacksBelow
	lostEnd    int64 // the remote segment that ends at this offset is lost
}

type remoteSegment struct {
	base, end int64
	epochs    []logfile.EpochStart // all leader epochs since the log start, not only this segment's
	producers []byte
	batches   []record.Batch
}

func (s *remoteSegment) has(offset int64, epoch int32) bool {
	return slices.ContainsFunc(s.batches, func(b record.Batch) bool {
		return b.BaseOffset() <= offset && offset < b.NextOffset() && b.LeaderEpoch() == epoch
	})
}

func (t *fakeTier) LostEnd(_ context.Context, _ *log.Log, _ []logfile.EpochStart, from, end int64) (int64, error) {
	if from < t.lostEnd && t.lostEnd <= end {
		return t.lostEnd, t.err
	}
	return 0, t.err
}

func (t *fakeTier) CheckCopies(ctx context.Context, _ [16]byte, _ int32, from, end int64) error {
	lost, err := t.LostEnd(ctx, nil, nil, from, end)
	if lost > 0 {
		return ErrCopyLost
	}
	return err
}

// deleteCopied applies local retention, as if the broker had just verified that all uploaded
// segments are in the remote store.
func deleteCopied(l *log.Log) (int, error) {
	return l.DeleteSeen(log.SeenCopies{End: l.Copied(), LastEpoch: l.EpochForOffset(l.Copied() - 1), Until: time.Now().Add(time.Hour)})
}

func (t *fakeTier) Notify(ready func()) (stop func() bool) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-t.arrived:
			ready()
		case <-ctx.Done():
		}
	}()
	return func() bool {
		cancel()
		return true
	}
}

func (t *fakeTier) isSlow() bool {
	select {
	case <-t.arrived:
		return false
	default:
		return t.arrived != nil
	}
}

// lineage returns the remote batches whose leader epoch matches the log's epoch at the same offset.
func (t *fakeTier) lineage(l *log.Log) (batches []record.Batch) {
	for _, s := range t.segments {
		for _, b := range s.batches {
			if b.LeaderEpoch() == l.EpochForOffset(b.LastOffset()) {
				batches = append(batches, b)
			}
		}
	}
	return batches
}

// Read returns one batch at a time.
func (t *fakeTier) Read(l *log.Log, q log.RemoteRead) (log.RemoteRecords, error) {
	if t.err != nil {
		return log.RemoteRecords{}, t.err
	}
	if t.isSlow() {
		return log.RemoteRecords{Pending: t}, nil
	}
	for _, b := range t.lineage(l) {
		if b.BaseOffset() <= q.Offset && q.Offset < b.NextOffset() && b.BaseOffset() < q.Limit {
			return log.RemoteRecords{Slice: log.SliceOf(b, func() {})}, nil
		}
	}
	return log.RemoteRecords{}, fmt.Errorf("no segment has offset %d", q.Offset)
}

func (t *fakeTier) OffsetForTimestamp(ctx context.Context, l *log.Log, timestamp int64) (int64, int64, int32, error) {
	localStart := l.LocalStartOffset()
	if t.onSearch != nil {
		t.onSearch()
	}
	for _, b := range t.lineage(l) {
		if t.err == nil && b.BaseOffset() < localStart && b.MaxTimestamp() >= timestamp {
			return b.BaseOffset(), b.MaxTimestamp(), b.LeaderEpoch(), ctx.Err()
		}
	}
	return -1, -1, -1, t.err
}

func (t *fakeTier) StateAt(ctx context.Context, _ *log.Log, offset int64, epoch int32) (log.RemoteState, error) {
	if t.isSlow() {
		select {
		case <-t.arrived:
		case <-ctx.Done():
			return log.RemoteState{}, ctx.Err()
		}
	}
	for _, s := range t.segments {
		if s.end == t.lostEnd && s.has(offset, epoch) {
			return log.RemoteState{}, ErrCopyLost
		}
		if t.err == nil && s.has(offset, epoch) {
			return log.RemoteState{End: s.end, Epochs: s.epochs, Producers: s.producers, LacksBelow: t.lacksBelow}, nil
		}
	}
	return log.RemoteState{}, errors.Join(t.err, fmt.Errorf("no segment has offset %d in epoch %d", offset, epoch))
}

func (t *fakeTier) Newest(string, metadata.UUID, int32) (int64, int32, error) { return -1, -1, t.err }

func (t *fakeTier) RemoteBytes(*log.Log) (int64, error) { return 0, t.err }

// configureTiering applies a topic's tiered storage settings. It sets local retention to 0 bytes,
// so that any uploaded segment can be deleted locally.
func configureTiering(c *TopicConfig, overrides map[string]string) {
	c.Restoring = overrides["remote.log.restore"] != ""
	c.Log.Tiering.DeleteOnDisable = overrides["remote.log.delete.on.disable"] == "true"
	if overrides["remote.storage.enable"] == "true" {
		c.Log.Tiering.Enabled = true
		c.Log.Tiering.LocalRetentionMs = -1
		c.Log.Tiering.LocalRetentionBytes = 0
		c.Log.RetentionMs = -1
		c.Log.SegmentBytes = 2*len(batch("00")) + 10
	}
}

// tieredWorld returns a test cluster with the tiered topic "t", which has two records per segment.
// Broker 1 is the leader. Broker 2 is assigned a replica, but is not running.
func tieredWorld(t *testing.T) *world {
	w := newWorld(t)
	w.tier = &fakeTier{}
	w.addBroker(1, "/d", "/e")
	w.publish(
		&metadata.TopicRecord{Name: "t", TopicID: id("t")},
		setting("t", "remote.storage.enable", "true"),
		&metadata.PartitionRecord{TopicID: id("t"), Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1},
	)
	return w
}

// tieredProducer is the producer id of the first record in topic "t".
const tieredProducer = 7

// fillTo appends single-record batches to topic "t" until the log reaches the given end offset. A
// record's value is its offset, and its timestamp is derived from the offset.
func (w *world) fillTo(leader int32, end int64) {
	w.t.Helper()
	p := w.partition(leader, "t")
	for offset := p.Log().EndOffset(); offset < end; offset++ {
		var o record.BuilderOptions
		if offset == 0 {
			o.Producer = &record.Producer{ID: tieredProducer}
		}
		b := record.NewBuilder(o)
		b.Append(w.timeOf(offset), nil, fmt.Appendf(nil, "%02d", offset))
		_, err := p.Append(b.Build(), AcksLeader, NoEpoch, log.Client)
		w.must(err)
	}
}

func (w *world) timeOf(offset int64) int64 { return 1_700_000_000_000 + offset }

// copyTo uploads the segments of topic "t" below an offset to the fake remote store.
func (w *world) copyTo(leader int32, end int64) {
	w.t.Helper()
	l := w.partition(leader, "t").Log()
	for base := max(l.Copied(), l.LocalStartOffset()); base < end; {
		c, err := l.OpenSegment(base)
		w.must(err)
		bytes, err := io.ReadAll(c.Records)
		w.must(errors.Join(err, c.Records.Close()))
		s := remoteSegment{base: c.Base, end: c.End, producers: c.Indexes.Producers}
		s.epochs, err = logfile.DecodeEpochCheckpoint("the copy", c.Indexes.Epochs)
		w.must(err)
		for len(bytes) > 0 {
			var b record.Batch
			b, bytes, err = record.Next(bytes)
			w.must(err)
			s.batches = append(s.batches, b)
		}
		w.tier.segments = append(w.tier.segments, s)
		base = c.End
	}
	l.SetCopied(end, l.EpochForOffset(end-1))
}

// offloadTo uploads the segments of topic "t" below an offset to the remote store, and deletes them
// from the leader's disk.
func (w *world) offloadTo(leader int32, end int64) {
	w.t.Helper()
	w.copyTo(leader, end)
	l := w.partition(leader, "t").Log()
	_, err := deleteCopied(l)
	w.must(err)
	if got := l.LocalStartOffset(); got != end {
		w.t.Fatalf("the local start is %d after local retention, want %d", got, end)
	}
}

// wantOffsets checks the log start, local log start and log end offsets of a broker's replica of
// topic "t".
func (w *world) wantOffsets(broker int32, start, localStart, end int64) {
	w.t.Helper()
	l := w.partition(broker, "t").Log()
	got := [3]int64{l.StartOffset(), l.LocalStartOffset(), l.EndOffset()}
	if want := [3]int64{start, localStart, end}; got != want {
		w.t.Fatalf("broker %d has the start, the local start and the end %v, want %v", broker, got, want)
	}
}

// wantSameHistory checks that broker 2 has the same leader epochs as broker 1. Broker 2 must also
// have the state of the producer that wrote the first record.
func (w *world) wantSameHistory() {
	w.t.Helper()
	leader := w.partition(1, "t").Log()
	follower := w.partition(2, "t").Log()
	if got, want := follower.Epochs(), leader.Epochs(); !slices.Equal(got, want) {
		w.t.Errorf("the follower has the epochs %v, want %v", got, want)
	}
	w.wantProducer(follower)
}

func (w *world) wantProducer(l *log.Log) {
	w.t.Helper()
	if got := l.Producers(); len(got) != 1 || got[0].ProducerID != tieredProducer {
		w.t.Errorf("the log knows the producers %+v, want the one of the first record", got)
	}
}

func clientRead(offset int64) ReadOptions {
	return ReadOptions{
		Offset: offset, MaxBytes: 1, AtLeastOne: true, LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch, Client: &ClientRead{},
	}
}

// wantRecords checks that a consumer can read each offset in [from, end) of topic "t" from the
// broker.
func (w *world) wantRecords(broker int32, from, end int64) {
	w.t.Helper()
	for offset := from; offset < end; offset++ {
		res, err := w.partition(broker, "t").Read(clientRead(offset))
		w.must(err)
		bytes, err := res.Slice.Bytes()
		res.Slice.Close()
		w.must(err)
		if len(bytes) == 0 || record.Batch(bytes).BaseOffset() != offset {
			w.t.Fatalf("broker %d returns %d bytes for offset %d, and not its batch", broker, len(bytes), offset)
		}
	}
}
