package share

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/storage/replica"
)

// After the share state is loaded, acknowledged and archived records must not be delivered again.
// The other records must keep their delivery count.
func TestDeliveryContinuesFromTheStoredState(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 2, 2, 2, 2, 2)
		f.coordinator.do(sharestate.Write, t0, sharestate.State{StateEpoch: 1, StartOffset: 1, Batches: []sharestate.Batch{
			{First: 2, Last: 3, State: sharestate.Acknowledged, Deliveries: 1},
			{First: 4, Last: 5, State: sharestate.Available, Deliveries: 1},
			{First: 6, Last: 6, State: sharestate.Archived, Deliveries: 5},
		}})
		got := f.join("a").fetch(time.Second)
		wantEqual(f, "the fetch", show(got), "1-1#1 4-5#2 7-9#1")
		records, _ := recordsIn(f.t, got[0].Records)
		wantEqual(f, "the records in the response, which needs four of the five batches", len(records), 8)
		wantEqual(f, "the bytes that count as sent", f.replica(t0).Traffic().BytesOut.Load(), int64(len(got[0].Records)))
	})
}

// TestNewPartitionStartsAtAutoOffsetReset checks each value of share.auto.offset.reset. The log
// starts at 1, and has two records that are two hours old, two that are one hour old, and a new one
// in an open transaction.
func TestNewPartitionStartsAtAutoOffsetReset(t *testing.T) {
	for _, c := range []struct {
		name          string
		settings      Settings
		stored, fetch string
	}{
		{"earliest", Settings{Earliest: true}, "start 1", "1-5#1"},
		{"latest", Settings{}, "start 6", ""},
		{"latest with read_committed", Settings{ReadCommitted: true}, "start 5", ""},
		{"by_duration", Settings{Back: 90 * time.Minute}, "start 3", "3-5#1"},
		{"by_duration that reaches before 1970", Settings{Back: 100 * 365 * 24 * time.Hour}, "start 1", "1-5#1"},
		{"by_duration without such a new record", Settings{Back: time.Second}, "start 6", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			withBroker(t, func(f *fixture) {
				c.settings.Rules = f.settings.Load().Rules
				f.settings.Store(&c.settings)
				f.produce(t0, 3)
				f.deleteBefore(1)
				time.Sleep(time.Hour)
				f.produce(t0, 2)
				time.Sleep(time.Hour)
				f.produceInTransaction(7, 0)
				time.Sleep(time.Minute)
				f.join("a").wantFetch(c.fetch)
				f.wantStored(c.stored)
			})
		})
	}
}

// A new share partition must persist its start offset before it delivers any record. Otherwise the
// next leader could start at a different offset.
func TestStartIsStoredBeforeAnyDelivery(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.Earliest = false })
		f.produce(t0, 2)
		writes := f.coordinator.hold(sharestate.Write)
		a := f.join("a")
		poll := a.poll()
		poll.wantWaiting("at the end of the log")
		f.produce(t0, 2)
		poll.wantWaiting("before the start is stored")
		close(writes)
		wantEqual(f, "the fetch", poll.now("after the start is stored"), "2-3#1")
		f.failOver()
		a.wantFetch("2-3#1")
	})
}

// A share group starts at the latest offset, but a new leader's high watermark may still be too
// low. Until it is reliable, the leader must not store a start offset, and must return a retriable
// error to the consumer.
func TestNewLeaderDoesNotGuessTheLatestOffset(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.Earliest = false })
		f.setISR("t", here, elsewhere)
		f.produce(t0, 2)
		f.elect("t", elsewhere)
		f.electWithISR("t", here, here, elsewhere)
		a := f.join("a")
		a.wantFetchError(replica.ErrNotLeader)
		f.wantStored("start -1")
		f.setISR("t", here)
		a.wantFetch("")
		f.wantStored("start 2")
	})
}

// The share coordinator returns an error while a share partition is being loaded. The consumer must
// get the corresponding error, and its next fetch must retry the load.
func TestRefusedLoadIsReportedAndRetried(t *testing.T) {
	for refusal, want := range map[*kerr.Error]error{
		kerr.InvalidRequest:             kerr.UnknownTopicOrPartition,
		kerr.FencedLeaderEpoch:          replica.ErrNotLeader,
		kerr.ClusterAuthorizationFailed: kerr.UnknownServerError,
	} {
		for _, op := range []sharestate.Op{sharestate.Read, sharestate.Write} {
			t.Run(op.String()+" "+refusal.Message, func(t *testing.T) {
				withBroker(t, func(f *fixture) {
					f.produce(t0, 2)
					f.coordinator.refuse(op, refusal)
					a := f.join("a")
					a.wantFetchError(want)
					f.coordinator.refuse(op, nil)
					a.wantFetch("0-1#1")
				})
			})
		}
	}
}

// A share group's offsets are reset while the leader still has the old state in memory. A new share
// session must be served from the state after the reset.
func TestNewSessionSeesAReset(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 4)
		a := f.join("a")
		a.wantFetch("0-3#1")
		a.wantAnswer(flight.Accept, 0, 3, nil)
		a.Close()
		f.coordinator.initialize(t0, 1)
		b := f.join("b")
		b.wantFetch("1-3#1")

		// Even a reset to the current start offset clears the delivery counts.
		b.Close()
		f.wantStored("start 1, 1-3#1 available")
		f.coordinator.initialize(t0, 1)
		f.join("c").wantFetch("1-3#1")
	})
}

// TestNewSessionSeesADeletion checks that a new session gets no records of a group whose state was
// deleted.
func TestNewSessionSeesADeletion(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.join("a").wantFetch("")
		f.coordinator.do(sharestate.Delete, t0, sharestate.State{})
		f.produce(t0, 2)
		f.join("b").wantFetchError(kerr.UnknownTopicOrPartition)
	})
}

// A share group's start offset is reset to beyond the log end. Its fetches return no records and no
// error until the log reaches that offset.
func TestResetBeyondTheEndWaitsForTheLog(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.coordinator.initialize(t0, 3)
		f.produce(t0, 2)
		a := f.join("a")
		a.wantFetch("")
		f.produce(t0, 3)
		a.wantFetch("3-4#1")
	})
}
