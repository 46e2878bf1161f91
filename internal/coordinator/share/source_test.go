package share

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
)

// becomeQuiet repeats empty fetches until the session treats all its partitions as idle, and no
// longer checks them on every fetch.
func (c *consumer) becomeQuiet() {
	c.f.t.Helper()
	for range quietAfter {
		c.wantFetch("")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	wantEqual(c.f, "the active partitions", len(c.active), 0)
}

func TestAFetchLooksOnlyAtThePartitionsThatHaveChanged(t *testing.T) {
	withBroker(t, func(f *fixture) {
		const partitions = 30
		f.createTopic("wide", slices.Repeat([]int32{here}, partitions)...)
		a := f.join("a")
		for i := range int32(partitions) {
			tp := ident.TopicIDPartition{TopicID: topicID("wide"), Partition: i}
			f.coordinator.initialize(tp, 0)
			a.Update([]ident.TopicIDPartition{tp}, nil)
		}
		a.becomeQuiet()
		visited := 0
		a.request.Check = func(ident.TopicIDPartition) error {
			visited++
			return nil
		}
		f.produce(t0, 1)
		a.wantFetch("0-0#1")
		wantEqual(f, "the partitions that were looked at", visited, 1)
	})
}

func TestAQuietPartitionWakesAFetch(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *fixture, holder *consumer)
		want   string
	}{
		"new record":       {func(f *fixture, _ *consumer) { f.produce(t0, 1) }, "1-1#1"},
		"release":          {func(_ *fixture, holder *consumer) { holder.wantAnswer(flight.Release, 0, 0, nil) }, "0-0#2"},
		"end of a session": {func(_ *fixture, holder *consumer) { holder.disconnect() }, "0-0#2"},
		"other leader":     {func(f *fixture, _ *consumer) { f.elect("t", elsewhere) }, replica.ErrNotLeader.Error()},
		"reset": {func(f *fixture, _ *consumer) {
			f.coordinator.initialize(t0, 0)
			f.manager.StateChanged(f.t.Context(), group, []ident.TopicIDPartition{t0})
		}, "0-0#1"},
	} {
		t.Run(name, func(t *testing.T) {
			withBroker(t, func(f *fixture) {
				f.produce(t0, 1)
				holder := f.join("holder")
				holder.wantFetch("0-0#1")
				a := f.join("a")
				a.becomeQuiet()
				poll := a.poll()
				poll.wantWaiting("before the change")
				c.change(f, holder)
				wantEqual(f, "the fetch", poll.now("after the change"), c.want)
			})
		})
	}
}

func TestAQuietPartitionDeliversAgainWhenALockExpires(t *testing.T) {
	withBroker(t, func(f *fixture) {
		f.produce(t0, 1)
		a := f.join("a")
		a.wantFetch("0-0#1")
		a.becomeQuiet()
		wantEqual(f, "the fetch", show(a.fetch(time.Hour)), "0-0#2")
	})
}

func TestAQuietPartitionIsCheckedWhenPermissionsChange(t *testing.T) {
	withBroker(t, func(f *fixture) {
		a := f.join("a")
		a.becomeQuiet()
		a.request.Access = "other"
		a.request.Check = func(ident.TopicIDPartition) error { return kerr.TopicAuthorizationFailed }
		for range quietAfter + 1 {
			a.wantFetchError(kerr.TopicAuthorizationFailed)
		}
	})
}

func TestASessionStopsWatchingWhatItNoLongerHas(t *testing.T) {
	withBroker(t, func(f *fixture) {
		a := f.join("a", t1)
		a.becomeQuiet()
		a.Update(nil, []ident.TopicIDPartition{t1})
		wantEqual(f, "the waiters of the forgotten partition", f.replica(t1).Waiters(), 0)
		a.disconnect()
		synctest.Wait()
		wantEqual(f, "the waiters after the end of the session", f.replica(t0).Waiters(), 0)
	})
}
