package share

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/metadata"
	"gregor/internal/storage/replica"
)

// loadedGroups returns the number of groups that have a partition in memory.
func (f *fixture) loadedGroups() int {
	synctest.Wait()
	f.manager.mu.Lock()
	defer f.manager.mu.Unlock()
	return len(f.manager.partitions)
}

// The broker loses the leadership of a partition. Share consumers get an error immediately, even if
// they also fetch another partition from this broker. The broker writes no more share state for the
// lost partition.
func TestLossOfLeadershipIsReportedAtOnce(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		poll := f.join("b", t1).poll()
		poll.wantWaiting("while all records are held")
		f.elect("t", elsewhere)
		wantEqual(f, "the waiting fetch", poll.now("after the election"), replica.ErrNotLeader.Error())
		a.wantAnswer(flight.Accept, 0, 3, replica.ErrNotLeader)
		a.wantFetchError(replica.ErrNotLeader)
		time.Sleep(lockTime)
		f.wantStored("start 0")
	})
}

// A broker loses the leadership of a partition, and regains it. It must reload the share state from
// the coordinator. Record locks from its earlier leadership are no longer valid.
func TestReturningLeaderLoadsTheStateAgain(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.elect("t", elsewhere)
		f.coordinator.do(sharestate.Write, t0, sharestate.State{StateEpoch: 1, LeaderEpoch: 1, StartOffset: 2})
		f.elect("t", here)
		reads := f.coordinator.hold(sharestate.Read)
		a.wantAnswer(flight.Accept, 2, 3, kerr.InvalidRecordState)
		close(reads)
		synctest.Wait()
		a.wantAnswer(flight.Accept, 2, 3, kerr.InvalidRecordState)
		a.wantFetch("2-3#1")
		wantEqual(f, "the stored leader epoch", f.coordinator.do(sharestate.Summarize, t0, sharestate.State{}).LeaderEpoch, 2)
	})
}

// A topic is deleted while a share fetch waits for records. The fetch must fail, and the share
// partition must be unloaded.
func TestDeletionOfATopicEndsItsFetches(t *testing.T) {
	withBroker(t, func(f *fixture) {
		poll := f.join("a").poll()
		poll.wantWaiting("with an empty log")
		f.publish(&metadata.RemoveTopicRecord{TopicID: t0.TopicID})
		if got := poll.now("after the deletion"); !strings.Contains(got, replica.ErrUnknownTopicID.Error()) {
			f.t.Errorf("the fetch got %q, want the error %v", got, replica.ErrUnknownTopicID)
		}
		time.Sleep(2 * idleTime)
		wantEqual(f, "the groups in memory", f.loadedGroups(), 0)
	})
}

// A share partition must stay in memory while it has locked records or a waiting fetch. Once it is
// idle, it must be unloaded.
func TestIdlePartitionIsDropped(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.set(func(s *Settings) { s.LockMs = (10 * idleTime).Milliseconds() })
		a := f.join("a")
		poll := a.poll()
		poll.wantWaiting("with an empty log")
		// From here on, reloading the partition's share state fails. So the fetch below works only
		// if the state stays in memory.
		f.coordinator.refuse(sharestate.Read, kerr.InvalidRequest)
		time.Sleep(3 * idleTime)
		f.produce(t0, 2)
		wantEqual(f, "the fetch", poll.now("with records"), "0-1#1")
		time.Sleep(3 * idleTime)
		a.wantAnswer(flight.Release, 0, 1, nil)
		time.Sleep(2 * idleTime)
		wantEqual(f, "the groups in memory", f.loadedGroups(), 0)
		f.coordinator.refuse(sharestate.Read, nil)
		a.wantFetch("0-1#2")
	})
}

// Close returns even if the share coordinator does not respond. Pending fetches and
// acknowledgements fail, and later fetches are refused.
func TestCloseEndsAllWaits(t *testing.T) {
	withRecordsHeld(t, func(f *fixture, a *consumer) {
		f.coordinator.hold(sharestate.Write)
		answer := a.acknowledge(flight.Accept, 0, 3)
		loading := f.join("b", t1).poll()
		loading.wantWaiting("during the load")
		closed := start(f, func() int {
			f.manager.Close()
			f.manager.mu.Lock()
			defer f.manager.mu.Unlock()
			return len(f.manager.partitions)
		})
		wantEqual(f, "the groups whose goroutines had not ended", closed.now("Close"), 0)
		f.wantError("the acknowledgement", answer.now("after Close"), replica.ErrNotLeader)
		if got := loading.now("after Close"); !strings.Contains(got, replica.ErrNotLeader.Error()) {
			f.t.Errorf("the fetch got %q, want the error %v", got, replica.ErrNotLeader)
		}
		a.wantFetchError(replica.ErrNotLeader)
		wantEqual(f, "the groups in memory", f.loadedGroups(), 0)
	})
}
