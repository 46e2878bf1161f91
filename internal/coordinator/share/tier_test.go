package share

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// fakeTier is a remote tier with one batch of t0. Reads stay pending until the test completes them.
type fakeTier struct {
	// The embedded interface stays nil, because share groups call only the methods for reading.
	replica.Tier

	batch   record.Batch
	arrived context.Context
	arrive  func()
	down    atomic.Bool
	// waiting counts the callbacks passed to Notify that have neither run nor been cancelled.
	waiting atomic.Int64
	asked   atomic.Int64 // MaxBytes of the last read
}

func (t *fakeTier) Notify(ready func()) func() bool {
	t.waiting.Add(1)
	stop := context.AfterFunc(t.arrived, func() {
		t.waiting.Add(-1)
		ready()
	})
	return func() bool {
		stopped := stop()
		if stopped {
			t.waiting.Add(-1)
		}
		return stopped
	}
}

func (t *fakeTier) Read(_ *log.Log, q log.RemoteRead) (log.RemoteRecords, error) {
	t.asked.Store(int64(q.MaxBytes))
	switch {
	case t.down.Load():
		return log.RemoteRecords{}, record.ErrCorrupt
	case t.arrived.Err() == nil:
		return log.RemoteRecords{Pending: t}, nil
	}
	return log.RemoteRecords{Slice: log.SliceOf(t.batch, func() {})}, nil
}

func (t *fakeTier) OffsetForTimestamp(ctx context.Context, _ *log.Log, timestamp int64) (int64, int64, int32, error) {
	select {
	case <-t.arrived.Done():
		return 1, timestamp, 0, nil
	case <-ctx.Done():
		return -1, -1, -1, ctx.Err()
	}
}

// withRemoteRecords gives t0 the remote records 0-2 and the local records 3-4.
func withRemoteRecords(t *testing.T, test func(f *fixture)) {
	withBroker(t, func(f *fixture) {
		f.configureTopic("t", "remote.storage.enable", "true")
		f.tier.arrived, f.tier.arrive = context.WithCancel(context.Background())
		f.produce(t0, 3)
		p := f.replica(t0)
		var err error
		f.tier.batch, err = p.CoordinatorLog().Read(0, 1<<20)
		f.must(err)
		state, err := p.Log().RemoteState()
		f.must(err)
		state.End = 3
		state.Epochs = p.Log().Epochs()
		f.must(p.Log().ContinueAfter(state))
		f.produce(t0, 2)
		test(f)
	})
}

func TestPollGetsRemoteRecordsWhenTheyArrive(t *testing.T) {
	withRemoteRecords(t, func(f *fixture) {
		a := f.join("a")
		a.request.MinBytes = 1000
		for range 5 {
			a.wantFetch("")
		}
		wantEqual(f, "the callbacks after many fetches", f.tier.waiting.Load(), 1)
		poll := a.poll()
		poll.wantWaiting("while the records are on their way")
		f.tier.arrive()
		wantEqual(f, "the poll", poll.now("when they have arrived"), "0-2#1")
		wantEqual(f, "the bytes that were asked for", f.tier.asked.Load(), minRemoteBytes)
		a.wantFetch("3-4#1")
	})
}

func TestRemoteRecordsDelayNoOtherPartitionAndAreNotSkipped(t *testing.T) {
	withRemoteRecords(t, func(f *fixture) {
		f.produce(t1, 2)
		wantEqual(f, "the poll", f.join("a", t1).poll().now("beside remote records"), "t1: 0-1#1")
		f.tier.down.Store(true)
		b := f.join("b")
		b.wantFetchError(replica.ErrTierUnavailable)
		f.tier.down.Store(false)
		f.tier.arrive()
		b.wantFetch("0-2#1")
	})
}

func TestStartByDurationIsFoundInRemoteRecords(t *testing.T) {
	withRemoteRecords(t, func(f *fixture) {
		f.set(func(s *Settings) {
			s.Earliest = false
			s.Back = time.Hour
		})
		poll := f.join("a").poll()
		time.Sleep(3 * remoteTimeout)
		poll.wantWaiting("while the store hangs")
		f.tier.arrive()
		wantEqual(f, "the poll", poll.now("when the store answers"), "1-2#1")
	})
}

func TestLetterWaitsForItsRemoteRecord(t *testing.T) {
	withRemoteRecords(t, func(f *fixture) {
		f.useQueue()
		f.createQueue(queueTopic, here)
		f.tier.arrive()
		a := f.join("a")
		a.wantFetch("0-2#1")
		f.tier.down.Store(true)
		a.wantAnswer(flight.Reject, 1, 1, nil)
		time.Sleep(20 * time.Second)
		wantEqual(f, "the letters while the store fails", f.letters(queueTopic), "")
		f.tier.down.Store(false)
		time.Sleep(20 * time.Second)
		wantEqual(f, "the letters", f.letters(queueTopic), letterLine("key=1", 1, rejected))
	})
}
