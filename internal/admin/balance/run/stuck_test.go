package run

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/protocol/ident"
)

// withStoreDown returns a fake cluster with many tiered topics whose replicas cannot move, because
// the remote store is down. A balancing plan lists these topics before the ordinary topic "t".
func withStoreDown(t *testing.T, topics int) *fake {
	f := newFake(t, 4, 1, mib)
	f.prepare(func() {
		for id := range f.up {
			f.brokers[id]["remote.log.storage.system.enable"] = "true"
		}
		for i := range topics {
			name := fmt.Sprint("a", i)
			f.createTopic(name, 1, mib)
			f.topics[name].settings["remote.storage.enable"] = "true"
			f.partition(name, 0).stuck = "connection refused"
		}
	})
	return f
}

func TestStuckMovesGiveWayAndTheEndNamesTheirCause(t *testing.T) {
	for _, topics := range []int{6, 30} {
		synctest.Test(t, func(t *testing.T) {
			f := withStoreDown(t, topics)
			before := f.remains()
			j := begin(f.client, emptyThird, slow())
			time.Sleep(DefaultWaitTimeout / 4)
			f.change(func() {
				if isr := f.partition("t", 0).isr; !containsAll(isr, []int32{4}) {
					t.Errorf("behind %d stuck moves t-0 has the ISR %v, want broker 4 in it", topics, isr)
				}
			})
			j.end(t, ErrStalled).wantSaid(t, "cannot be compared")
			j.said = nil
			j.wantSaid(t, "remote store", "connection refused")
			f.wantReplicas(4, 1)
			f.wantRemains(before...)
			if most := movesPerSlot * slow().Parallel; f.mostAtOnce > most {
				t.Errorf("%d moves ran at once, want at most %d", f.mostAtOnce, most)
			}
		})
	}
}

func TestStuckMovesEndWhenTheirCauseDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withStoreDown(t, 12)
		before := f.remains()
		j := begin(f.client, emptyThird, slow())
		time.Sleep(DefaultWaitTimeout)
		f.change(func() { f.each(func(_ ident.TopicPartition, p *fakePartition) { p.stuck = "" }) })
		j.end(t, nil)
		f.wantDone(before...)
	})
}

func TestPartitionThatOutrunsTheThrottleDoesNotKeepTheOthersFromMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := withProducers(t, 1, 20*mib)
		f.prepare(func() { f.createTopic("u", 3, mib) })
		begin(f.client, emptyThird, Options{Throttle: 10 * mib, Parallel: 1}).end(t, ErrStalled).wantSaid(t, "is too low")
		f.wantReplicas(4, 3)
		f.wantRemains()
	})
}

func TestMoveThatThePolicyRefusesDoesNotKeepTheOthersFromMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake(t, 4, 1, mib)
		f.prepare(func() {
			f.topics["t"].settings["refused"] = "true"
			f.createTopic("u", 3, 100*mib)
		})
		j := begin(f.client, emptyThird, slow())
		<-j.done
		j.wantSaid(t, "The controller refuses to move t-0")
		f.wantReplicas(4, 3)
		f.wantRemains("t refused=true")
	})
}
