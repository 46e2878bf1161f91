package share

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// createAgain deletes and reinitializes the share state of t0, as if the group had been recreated.
func (c *fakeCoordinator) createAgain(stateEpoch int32, startOffset int64) {
	c.do(sharestate.Delete, t0, sharestate.State{})
	c.do(sharestate.Initialize, t0, sharestate.State{StateEpoch: stateEpoch, StartOffset: startOffset})
}

// replacements lists ways to replace the state of a share partition in the coordinator. Each case
// gives the expected stored state, and the expected result of the next fetch.
var replacements = map[string]struct {
	replace       func(*fakeCoordinator)
	stored, fetch string
}{
	"reset backwards":                   {func(c *fakeCoordinator) { c.initialize(t0, 0) }, "start 0", "0-5#1"},
	"reset forwards":                    {func(c *fakeCoordinator) { c.initialize(t0, 5) }, "start 5", "5-5#1"},
	"reset to the same start":           {func(c *fakeCoordinator) { c.initialize(t0, 1) }, "start 1", "1-5#1"},
	"new group in the same epoch":       {func(c *fakeCoordinator) { c.createAgain(1, sharestate.Unknown) }, "start -1", "0-5#1"},
	"new group in a lower epoch":        {func(c *fakeCoordinator) { c.createAgain(0, 0) }, "start 0", "0-5#1"},
	"new group at same epoch and start": {func(c *fakeCoordinator) { c.createAgain(1, 1) }, "start 1", "1-5#1"},
}

// withOldState runs a test in which consumer "a" has accepted offsets 0 and 2, and holds locks on 1
// and 3. Offsets 4 and 5 have not been delivered yet.
func withOldState(t *testing.T, test func(f *fixture, a *consumer)) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		a.wantAnswer(flight.Accept, 0, 0, nil)
		a.wantAnswer(flight.Accept, 2, 2, nil)
		f.produce(t0, 2)
		test(f, a)
	})
}

// A share session stays open while the share state is replaced. Once the leader has been notified,
// the session's next fetch must be served from the new state.
func TestSessionThatStaysGetsTheNewState(t *testing.T) {
	for from, tell := range map[string]func(*fixture){
		"this broker": func(f *fixture) { f.manager.StateChanged(f.t.Context(), group, []ident.TopicIDPartition{t0}) },
		"another broker": func(f *fixture) {
			f.manager.Coordinate(summaryRequest(group, []ident.TopicIDPartition{t1, t0}, noticeEpoch))
		},
	} {
		for name, c := range replacements {
			t.Run(name+" from "+from, func(t *testing.T) {
				withOldState(t, func(f *fixture, a *consumer) {
					c.replace(f.coordinator)
					summaries := f.coordinator.hold(sharestate.Summarize)
					tell(f)
					poll := a.poll()
					poll.wantWaiting("during the comparison")
					close(summaries)
					wantEqual(f, "the fetch", poll.now("after the comparison"), c.fetch)
				})
			})
		}
	}
}

// The leader learns of an offset reset in the middle of a fetch, after it has found records to
// deliver. The fetch must use the new state instead.
func TestNoticeDuringAFetchHidesTheOldState(t *testing.T) {
	withOldState(t, func(f *fixture, a *consumer) {
		a.Update([]ident.TopicIDPartition{t1}, nil)
		a.active[0], a.active[1] = a.active[1], a.active[0] // the next fetch looks at t0 first
		f.coordinator.initialize(t0, 5)
		a.request.Check = func(tp ident.TopicIDPartition) error {
			if tp == t1 {
				f.manager.StateChanged(f.t.Context(), group, []ident.TopicIDPartition{t0})
			}
			return nil
		}
		summaries := f.coordinator.hold(sharestate.Summarize)
		poll := a.poll()
		poll.wantWaiting("during the comparison")
		close(summaries)
		wantEqual(f, "the fetch", poll.now("after the comparison"), "5-5#1")
	})
}

// The share state is replaced in the coordinator, and the leader is not notified. An
// acknowledgement that is based on the old state must fail, and must not be stored.
func TestOldStateIsNotStoredWithoutANotice(t *testing.T) {
	for name, c := range replacements {
		t.Run(name, func(t *testing.T) {
			withOldState(t, func(f *fixture, a *consumer) {
				c.replace(f.coordinator)
				a.wantAnswer(flight.Accept, 1, 1, replica.ErrNotLeader)
				f.wantStored(c.stored)
				a.wantFetch(c.fetch)
			})
		})
	}
}

// A leader misses the notification of an offset reset, and has no write that the coordinator could
// reject. It must still detect the reset, because it compares its state with the coordinator's once
// per idleTime.
func TestWaitingFetchFindsAResetWithoutANotice(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		a.wantAnswer(flight.Accept, 0, 3, nil)
		requests := make(chan kmsg.Request, 100)
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			requests <- req
			return f.coordinator.answer(req)
		}
		poll := a.poll()
		time.Sleep(5 * idleTime)
		poll.wantWaiting("at the end of the log")
		wantEqual(f, "the requests to the coordinator", len(requests), 5)
		f.coordinator.initialize(t0, 2)
		time.Sleep(idleTime)
		wantEqual(f, "the fetch", poll.now("after the next comparison"), "2-3#1")
	})
}

// The state of a share partition is deleted while a fetch waits for records. When the leader is
// notified, the fetch must fail with UNKNOWN_TOPIC_OR_PARTITION.
func TestNoticeOfADeletionFailsAWaitingFetch(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		poll := start(f, func() []Fetched { return a.fetch(time.Hour) })
		poll.wantWaiting("while all records are held")
		f.coordinator.do(sharestate.Delete, t0, sharestate.State{})
		f.manager.StateChanged(f.t.Context(), group, []ident.TopicIDPartition{t0})
		f.wantError("the fetch", poll.now("after the notice")[0].Err, kerr.UnknownTopicOrPartition)
	})
}

// A leader is notified that its share state has changed, but the stored state is still the same.
// The consumers must keep their record locks.
func TestLateNoticeKeepsTheLocks(t *testing.T) {
	withOldState(t, func(f *fixture, a *consumer) {
		f.manager.StateChanged(f.t.Context(), group, []ident.TopicIDPartition{t0})
		f.join("b").wantFetch("4-5#1")
		a.wantAnswer(flight.Accept, 1, 1, nil)
	})
}

// If a partition's leader is also its share coordinator, it must see an offset reset without being
// notified by another broker.
func TestResetAtTheLocalCoordinatorNeedsNoNotice(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.coordinateHere()
		f.state(sharestate.Initialize, sharestate.State{})
		f.produce(t0, 4)
		a := f.join("a")
		a.wantFetch("0-3#1")
		reset := sharestate.Event{Op: sharestate.Initialize, Key: keyOf(t0), State: sharestate.State{StateEpoch: 1, StartOffset: 2}}
		f.manager.Coordinate(reset.Request())
		a.wantFetch("2-3#1")
	})
}

// When share state is reset or deleted, the leaders of the partitions are notified. Another broker
// gets a single request for all partitions that it leads. If it does not respond, the caller waits
// only for noticeTimeout.
func TestNoticesGoToTheLeaders(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.createTopic("u", elsewhere, here, elsewhere)
		requests := make(chan kmsg.Request, 10)
		f.send = func(req kmsg.Request) (kmsg.Response, error) {
			requests <- req
			<-f.t.Context().Done()
			return nil, errors.New("no answer")
		}
		began := time.Now()
		u := topicID("u")
		f.manager.StateChanged(f.t.Context(), group, []ident.TopicIDPartition{
			t0, {TopicID: u, Partition: 0}, {TopicID: u, Partition: 1}, {TopicID: u, Partition: 2}, {TopicID: u, Partition: 3},
		})
		wantEqual(f, "the wait", time.Since(began), noticeTimeout)
		synctest.Wait()
		wantEqual(f, "the requests", len(requests), 1)
		want := summaryRequest(group, []ident.TopicIDPartition{{TopicID: u, Partition: 0}, {TopicID: u, Partition: 2}}, noticeEpoch)
		wantEqual(f, "the request", string((<-requests).AppendTo(nil)), string(want.AppendTo(nil)))
	})
}
