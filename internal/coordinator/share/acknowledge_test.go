package share

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/storage/replica"
)

// withRecordsHeld runs a test in which the consumer a has acquired the offsets 0 to 3.
func withRecordsHeld(t *testing.T, test func(f *fixture, a *consumer)) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 4)
		a := f.join("a")
		a.wantFetch("0-3#1")
		test(f, a)
	})
}

// TestEachTypeOfAcknowledgementIsStored checks that each type is stored, and that only a released
// record is delivered again.
func TestEachTypeOfAcknowledgementIsStored(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		receipt := a.Acknowledge(t0, []flight.Ack{
			{First: 0, Last: 3, Types: []int8{flight.Gap, flight.Release, flight.Accept, flight.Reject}},
		})
		f.wantError("the acknowledgement", receipt.Wait(f.t.Context()), nil)
		f.wantStored("start 1, 1-1#1 available, 2-2#1 accepted, 3-3#1 archived")
		a.wantFetch("1-1#2")
		a.wantAnswer(flight.Accept, 1, 1, nil)
		f.wantStored("start 4")
		a.wantFetch("")
	})
}

// While one consumer holds the lock on a record, no other consumer may fetch or acknowledge it.
func TestOnlyTheHolderMayAcknowledge(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		b := f.join("b")
		b.wantFetch("")
		b.wantAnswer(flight.Accept, 0, 3, kerr.InvalidRecordState)
		f.wantStored("start 0")
		a.wantAnswer(flight.Accept, 0, 3, nil)
	})
}

// Acknowledgements arrive while a write to the share coordinator is in progress. They must not be
// answered when that write completes. They are all stored together by the next write.
func TestAcknowledgementWaitsForItsOwnWrite(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		before := f.coordinator.countWrites()
		writes := f.coordinator.hold(sharestate.Write)
		first := a.acknowledge(flight.Accept, 0, 0)
		first.wantWaiting("during its write")
		second, third := a.acknowledge(flight.Accept, 1, 1), a.acknowledge(flight.Accept, 2, 2)
		second.wantWaiting("during the write before")

		writes <- struct{}{}
		f.wantError("the first acknowledgement", first.now("after its write"), nil)
		f.wantStored("start 1")
		second.wantWaiting("during its write")
		third.wantWaiting("during its write")

		close(writes)
		f.wantError("the second acknowledgement", second.now("after its write"), nil)
		f.wantError("the third acknowledgement", third.now("after its write"), nil)
		f.wantStored("start 3")
		wantEqual(f, "the writes", f.coordinator.countWrites()-before, 2)
	})
}

// The share coordinator is unavailable for a while. The write of an acknowledgement is retried
// until it succeeds, and the consumer keeps its locks on the other records.
func TestAcknowledgementOutlastsAChangeOfCoordinators(t *testing.T) {
	for _, err := range []*kerr.Error{
		kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.UnknownTopicOrPartition,
	} {
		t.Run(err.Message, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				f.coordinator.refuse(sharestate.Write, err)
				answer := a.acknowledge(flight.Accept, 0, 1)
				time.Sleep(10 * time.Second)
				answer.wantWaiting("without a coordinator")
				if n := f.coordinator.countWrites(); n > 50 {
					f.t.Errorf("got %d writes in ten seconds, want pauses that grow", n)
				}
				f.coordinator.refuse(sharestate.Write, nil)
				time.Sleep(time.Second)
				f.wantError("the acknowledgement", answer.now("with a coordinator"), nil)
				f.wantStored("start 2")
				a.wantAnswer(flight.Accept, 2, 3, nil)
			})
		})
	}
}

// If the share coordinator refuses to store an acknowledgement, the consumer gets an error, and the
// records are delivered again.
func TestUnstoredAcknowledgementIsNotConfirmed(t *testing.T) {
	for _, err := range []*kerr.Error{kerr.FencedLeaderEpoch, kerr.FencedStateEpoch, kerr.InvalidRequest, kerr.UnknownServerError} {
		t.Run(err.Message, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				f.coordinator.refuse(sharestate.Write, err)
				a.wantAnswer(flight.Accept, 0, 3, replica.ErrNotLeader)
				f.coordinator.refuse(sharestate.Write, nil)
				f.wantStored("start 0")
				a.wantFetch("0-3#1")
			})
		})
	}
}

// While a write to the share coordinator is in flight, the leader changes or the offsets are reset.
// The write still carries the old epochs, so the coordinator must reject it.
func TestLateWriteIsFenced(t *testing.T) {
	for name, overtake := range map[string]func(*fakeCoordinator){
		"by a new leader": func(c *fakeCoordinator) { c.do(sharestate.Read, t0, sharestate.State{LeaderEpoch: 1}) },
		"by a reset":      func(c *fakeCoordinator) { c.initialize(t0, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			withRecordsHeld(t, func(f *fixture, a *consumer) {
				writes := f.coordinator.hold(sharestate.Write)
				answer := a.acknowledge(flight.Accept, 0, 3)
				answer.wantWaiting("during its write")
				overtake(f.coordinator)
				close(writes)
				f.wantError("the acknowledgement", answer.now("after its write"), replica.ErrNotLeader)
				f.wantStored("start 0")
			})
		})
	}
}

// If the context expires while an acknowledgement is being stored, the consumer gets
// REQUEST_TIMED_OUT. The write still completes.
func TestAcknowledgementTimesOut(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		writes := f.coordinator.hold(sharestate.Write)
		ctx, stop := context.WithTimeout(f.t.Context(), time.Second)
		defer stop()
		receipt := a.Acknowledge(t0, []flight.Ack{{First: 0, Last: 3, Types: []int8{flight.Accept}}})
		f.wantError("the acknowledgement", receipt.Wait(ctx), kerr.RequestTimedOut)
		close(writes)
		f.wantStored("start 4")
	})
}

// A waiting consumer must get the records at the moment when their lock expires. The previous
// holder can then no longer acknowledge them.
func TestLockExpires(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		wantEqual(f, "the lock time that consumers are told", int64(f.manager.LockMs(group)), lockTime.Milliseconds())
		b := f.join("b")
		poll := b.poll()
		time.Sleep(lockTime - time.Millisecond)
		poll.wantWaiting("before the lock expires")
		time.Sleep(time.Millisecond)
		wantEqual(f, "the fetch", poll.now("when the lock expires"), "0-3#2")
		a.wantAnswer(flight.Accept, 0, 3, kerr.InvalidRecordState)
		b.wantAnswer(flight.Accept, 0, 3, nil)
	})
}

// When an acquisition lock expires, the delivery count must be stored even if no consumer sends a
// request.
func TestExpiryIsStoredWithoutARequest(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, _ *consumer) {
		time.Sleep(lockTime)
		f.wantStored("start 0, 0-3#1 available")
	})
}

// A renewal restarts the lock timeout of the renewed records only.
func TestRenewalExtendsTheLock(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		time.Sleep(lockTime / 2)
		a.wantAnswer(flight.Renew, 0, 1, nil)
		time.Sleep(lockTime - time.Millisecond)
		f.wantStored("start 0, 2-3#1 available")
		time.Sleep(time.Millisecond)
		f.wantStored("start 0, 0-3#1 available")
	})
}

// A record's delivery count grows after a release and after a lock expiry, and survives a leader
// change. Once the count reaches the delivery limit, the record is not delivered again.
func TestDeliveriesEndAtTheLimit(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.MaxDeliveries = 3 })
		f.produce(t0, 1)
		a := f.join("a")
		a.wantFetch("0-0#1")
		a.wantAnswer(flight.Release, 0, 0, nil)
		f.failOver()
		a.wantFetch("0-0#2")
		time.Sleep(lockTime)
		a.wantFetch("0-0#3")
		a.wantAnswer(flight.Release, 0, 0, nil)
		f.wantStored("start 1")
		f.produce(t0, 1)
		a.wantFetch("1-1#1")
	})
}
