package share

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The log has three batches of three records. The test checks which records a share fetch acquires
// under each limit.
func TestFetchRespectsItsLimits(t *testing.T) {
	for _, c := range []struct {
		name  string
		limit func(r *Fetch, batchBytes int)
		want  string
	}{
		{"MaxRecords is filled up to the end of a batch", func(r *Fetch, _ int) { r.MaxRecords = 4 }, "0-5#1"},
		{"MaxRecords is exact", func(r *Fetch, _ int) { r.MaxRecords, r.Exact = 4, true }, "0-3#1"},
		{"BatchSize ends a range", func(r *Fetch, _ int) { r.BatchSize = 4 }, "0-5#1 6-8#1"},
		{"MaxBytes ends before a batch", func(r *Fetch, n int) { r.MaxBytes = 3*n - 1 }, "0-5#1"},
		{"the first batch may exceed MaxBytes", func(r *Fetch, _ int) { r.MaxBytes = 1 }, "0-2#1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBroker(t, func(f *fixture) {
				a := f.join("a")
				c.limit(&a.request, f.produce(t0, 3, 3, 3))
				a.wantFetch(c.want)
			})
		})
	}
}

// MaxRecords and MaxBytes limit a share fetch across all its partitions. Successive fetches rotate
// through the partitions, so that none starves.
func TestPartitionsTakeTurns(t *testing.T) {
	for name, limit := range map[string]func(r *Fetch, batchBytes int){
		"MaxRecords": func(r *Fetch, _ int) { r.MaxRecords = 1 },
		"MaxBytes":   func(r *Fetch, n int) { r.MaxBytes = n + 1 },
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(f *fixture) {
				a := f.join("a", t1)
				a.wantFetch("")
				f.produce(t0, 1, 1, 1)
				limit(&a.request, f.produce(t1, 1, 1, 1))
				for _, want := range []string{"0-0#1", "t1: 0-0#1", "1-1#1", "t1: 1-1#1"} {
					a.wantFetch(want)
				}
			})
		})
	}
}

// A waiting share fetch must be answered when the high watermark advances. It must then no longer
// be registered as a waiter on the replica.
func TestFetchWaitsForCommittedRecords(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.setISR("t", here, elsewhere)
		poll := f.join("a").poll()
		poll.wantWaiting("with an empty log")
		f.produce(t0, 2)
		poll.wantWaiting("before the records are committed")
		f.setISR("t", here)
		wantEqual(f, "the fetch", poll.now("after they are committed"), "0-1#1")
		wantEqual(f, "the waiters of the replica", f.replica(t0).Waiters(), 0)
	})
}

// TestFetchWaitsForMinBytes checks that a fetch acquires nothing until its partitions together have
// MinBytes, or its time is up.
func TestFetchWaitsForMinBytes(t *testing.T) {
	withBroker(t, func(f *fixture) {
		a := f.join("a", t1)
		a.request.MinBytes = 2 * f.produce(t0, 1)
		poll := a.poll()
		poll.wantWaiting("with half of MinBytes")
		f.produce(t1, 1)
		wantEqual(f, "the fetch", poll.now("with MinBytes"), "t1: 0-0#1 0-0#1")

		f.produce(t0, 1)
		a.request.MinBytes = 1 << 10
		began := time.Now()
		wantEqual(f, "the fetch with too few bytes", show(a.fetch(time.Second)), "1-1#1")
		wantEqual(f, "its duration", time.Since(began), time.Second)
	})
}

// A share fetch waits while the partition is at share.partition.max.record.locks. An
// acknowledgement frees some locks, and wakes the fetch.
func TestFetchWaitsForRoomInTheWindow(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.MaxLocks = 4 })
		f.produce(t0, 2, 2, 2, 2)
		a := f.join("a")
		a.wantFetch("0-3#1")
		poll := f.join("b").poll()
		poll.wantWaiting("with a full window")
		a.wantAnswer(flight.Accept, 0, 1, nil)
		wantEqual(f, "the fetch", poll.now("after an acknowledgement"), "4-5#1")
	})
}

// A share fetch includes a partition that the client may not read. It acquires no records from that
// partition. The authorization error ends the long poll early only if the fetch has no other usable
// partition.
func TestForbiddenPartitionDeliversNothing(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 1)
		a := f.join("a", t1)
		a.request.Check = func(tp ident.TopicIDPartition) error {
			if tp == t0 {
				return kerr.TopicAuthorizationFailed
			}
			return nil
		}
		forbidden := kerr.TopicAuthorizationFailed.Error()
		poll := a.poll()
		poll.wantWaiting("while the other partition is empty")
		f.produce(t1, 1)
		wantEqual(f, "the fetch", poll.now("with a record"), forbidden+" t1: 0-0#1")
		a.Update(nil, []ident.TopicIDPartition{t1})
		wantEqual(f, "the fetch", a.poll().now("without another partition"), forbidden)
		f.join("b").wantFetch("0-0#1")
	})
}

// TestReadCommittedDeliversOnlyCommittedRecords checks that read_committed leaves out exactly the
// aborted records, and waits for an open transaction.
func TestReadCommittedDeliversOnlyCommittedRecords(t *testing.T) {
	for name, c := range map[string]struct {
		committed      bool
		before, behind []int64 // the offsets that are delivered before and after the last commit
	}{
		"read_committed":   {true, []int64{0, 3, 4}, []int64{8, 9}},
		"read_uncommitted": {false, []int64{0, 2, 3, 4, 5, 8, 9}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(f *fixture) {
				f.set(func(s *Settings) { s.ReadCommitted = c.committed })
				f.produceInTransaction(7, 0) // offset 0, committed
				f.endTransaction(7, true)
				f.produceInTransaction(7, 1) // offset 2, aborted
				f.produceInTransaction(8, 0) // offset 3, committed
				f.produce(t0, 1)
				f.produceInTransaction(7, 2) // offset 5, aborted
				f.endTransaction(7, false)
				f.endTransaction(8, true)
				f.produceInTransaction(7, 3) // offset 8, open
				f.produce(t0, 1)
				a := f.join("a")
				if got := a.acceptAll(); !slices.Equal(got, c.before) {
					f.t.Errorf("before the commit: got the offsets %v, want %v", got, c.before)
				}
				f.endTransaction(7, true)
				if got := a.acceptAll(); !slices.Equal(got, c.behind) {
					f.t.Errorf("after the commit: got the offsets %v, want %v", got, c.behind)
				}
				f.wantStored("start 11")
			})
		})
	}
}

// acceptAll fetches once from partition t0, and accepts all acquired records. It returns the
// offsets of the records that an application would see.
func (c *consumer) acceptAll() (offsets []int64) {
	c.f.t.Helper()
	for _, got := range c.fetch(time.Millisecond) {
		c.f.must(got.Err)
		records, _ := recordsIn(c.f.t, got.Records)
		for _, acquired := range got.Ranges {
			for _, r := range records {
				if acquired.First <= r.Offset && r.Offset <= acquired.Last {
					offsets = append(offsets, r.Offset)
				}
			}
			c.wantAnswer(flight.Accept, acquired.First, acquired.Last, nil)
		}
	}
	return offsets
}

// If a share fetch reads only aborted records, it must keep reading until it finds one to deliver.
// The stored start offset must move past the aborted records.
func TestFetchReadsPastAbortedRecords(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.ReadCommitted = true })
		for sequence := range int32(5) {
			f.produceInTransaction(7, sequence)
		}
		f.produce(t0, 1)
		f.endTransaction(7, false)
		a := f.join("a")
		a.request.MaxBytes = 1
		wantEqual(f, "the fetch", a.poll().now("with a record behind aborted ones"), "5-5#1")
		f.wantStored("start 5")
	})
}

// Share fetches skip records below the log start offset. A consumer that acquired such records
// before their deletion can still acknowledge them.
func TestRecordsBeforeTheLogStartAreSkipped(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.produce(t0, 2, 3)
		f.deleteBefore(7)
		b := f.join("b")
		b.wantFetch("7-8#1")
		a.wantAnswer(flight.Accept, 0, 1, nil)
		a.wantAnswer(flight.Release, 2, 3, nil)
		b.wantFetch("")
		f.wantStored("start 7")
	})
}

// If the log cannot be read, the share consumer gets the disk error. The share partition must not
// skip the unread records.
func TestUnreadableLogLosesNoRecord(t *testing.T) {
	withBroker(t, func(f *fixture) {
		a := f.join("a")
		a.wantFetch("")
		f.produce(t0, 2)
		f.unreadable.Store(true)
		a.wantFetchError(vfs.ErrFault)
		f.wantStored("start 0")
	})
}

// TestFetchOfAnUnknownPartitionFails checks the errors for a partition and a topic that do not
// exist.
func TestFetchOfAnUnknownPartitionFails(t *testing.T) {
	withBroker(t, func(f *fixture) {
		for tp, want := range map[ident.TopicIDPartition]error{
			{TopicID: t0.TopicID, Partition: 2}:   replica.ErrUnknownPartition,
			{TopicID: topicID("u"), Partition: 0}: replica.ErrUnknownTopicID,
		} {
			a := f.join("a")
			a.Update([]ident.TopicIDPartition{tp}, []ident.TopicIDPartition{t0})
			a.wantFetchError(want)
			f.wantError("an acknowledgement", a.Acknowledge(tp, nil).Wait(f.t.Context()), want)
		}
	})
}
