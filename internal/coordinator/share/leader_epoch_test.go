package share

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
)

// electAtOnce elects each of the given brokers in turn as leader of partition t0, all in one
// metadata update. The broker under test therefore sees only the last election.
func (f *fixture) electAtOnce(leaders ...int32) {
	var records []metadata.Record
	for _, leader := range leaders {
		r := metadata.NewPartitionChangeRecord()
		r.TopicID = t0.TopicID
		r.PartitionID = t0.Partition
		r.Leader = leader
		records = append(records, r)
	}
	f.publish(records...)
}

// TestLocksOutlastANewLeaderEpoch re-elects the same leader, with no other broker serving the
// partition in between. Acquisition locks must keep their owner and expiry time, and records must
// keep their delivery count.
func TestLocksOutlastANewLeaderEpoch(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"one epoch":              func(f *fixture) { f.electAtOnce(here) },
		"three epochs at once":   func(f *fixture) { f.electAtOnce(here, here, here) },
		"a leader that was idle": func(f *fixture) { f.electAtOnce(elsewhere, here) },
		"no leader in between": func(f *fixture) {
			f.electAtOnce(metadata.NoLeader)
			f.join("c").wantFetchError(replica.ErrNotLeader)
			synctest.Wait()
			f.electAtOnce(here)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				time.Sleep(lockTime / 2)
				change(f)
				poll := f.join("b").poll()
				poll.wantWaiting("in the new epoch")
				a.wantAnswer(flight.Accept, 0, 1, nil)
				f.wantStored("start 2")
				stored := f.coordinator.do(sharestate.Summarize, t0, sharestate.State{})
				wantEqual(f, "the stored leader epoch", stored.LeaderEpoch, f.replica(t0).Leadership().Epoch)
				time.Sleep(lockTime / 2)
				wantEqual(f, "the fetch", poll.now("when the locks expire"), "2-3#2")
			})
		})
	}
}

// TestWriteOutlastsANewLeaderEpoch re-elects the same leader while a write of the share state is in
// flight. The acknowledgements in that write, and those queued after it, must all succeed.
func TestWriteOutlastsANewLeaderEpoch(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		writes := f.coordinator.hold(sharestate.Write)
		first := a.acknowledge(flight.Accept, 0, 0)
		first.wantWaiting("during its write")
		second := a.acknowledge(flight.Release, 1, 1)
		f.electAtOnce(here)
		third := a.acknowledge(flight.Accept, 2, 2)
		close(writes)
		for _, answer := range []pending[error]{first, second, third} {
			f.wantError("the acknowledgement", answer.now("after the write"), nil)
		}
		f.join("b").wantFetch("1-1#2")
	})
}

// TestLongPollOutlastsANewLeaderEpoch re-elects the same leader while a fetch waits for records.
// The fetch must keep waiting, and must not get the records that another consumer holds.
func TestLongPollOutlastsANewLeaderEpoch(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, _ *consumer) {
		poll := f.join("b").poll()
		poll.wantWaiting("while all records are held")
		f.electAtOnce(here)
		poll.wantWaiting("in the new epoch")
		f.produce(t0, 1)
		wantEqual(f, "the fetch", poll.now("with a new record"), "4-4#1")
	})
}

// TestLoadOutlastsANewLeaderEpoch re-elects the same leader while it loads the share state. A fetch
// that waits for the load must get records, not an error.
func TestLoadOutlastsANewLeaderEpoch(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 2)
		reads := f.coordinator.hold(sharestate.Read)
		poll := f.join("a").poll()
		poll.wantWaiting("during the load")
		f.electAtOnce(here)
		close(reads)
		wantEqual(f, "the fetch", poll.now("after the load"), "0-1#1")
	})
}

// TestUnseenLeaderWins lets another broker lead briefly and write the share state, in a leader
// epoch that this broker never sees. This broker must then discard its in-memory state of in-flight
// records.
func TestUnseenLeaderWins(t *testing.T) {
	accepted := sharestate.State{StateEpoch: 1, LeaderEpoch: 1, Batches: []sharestate.Batch{
		{First: 2, Last: 3, State: sharestate.Acknowledged, Deliveries: 1},
	}}
	t.Run("before the new epoch", func(t *testing.T) {
		withRecordsHeld(t, func(f *fixture, a *consumer) {
			// Let the background work of the earlier fetch finish. Otherwise that work, and not the
			// acknowledgement, could be first to notice the new leader epoch.
			synctest.Wait()
			f.coordinator.do(sharestate.Write, t0, accepted)
			f.electAtOnce(elsewhere, here)
			a.wantAnswer(flight.Accept, 2, 3, replica.ErrNotLeader)
			f.join("b").wantFetch("0-1#1")
		})
	})
	t.Run("between the two reads", func(t *testing.T) {
		withRecordsHeld(t, func(f *fixture, a *consumer) {
			reads := f.coordinator.hold(sharestate.Read)
			f.electAtOnce(elsewhere, here)
			poll := a.poll()
			reads <- struct{}{}
			poll.wantWaiting("during the second read")
			f.coordinator.do(sharestate.Write, t0, accepted)
			close(reads)
			wantEqual(f, "the fetch", poll.now("after the second read"), "0-1#1")
			a.wantAnswer(flight.Accept, 2, 3, kerr.InvalidRecordState)
		})
	})
}
