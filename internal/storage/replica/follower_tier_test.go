package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestNewFollowerCopiesOnlyTheLocalPart(t *testing.T) {
	for name, c := range map[string]struct {
		electionsAt []int64
		start       int64
	}{
		"in the first epoch":                  {},
		"inside a later epoch":                {electionsAt: []int64{3}},
		"at the first record of an epoch":     {electionsAt: []int64{1, 4}},
		"after epochs without records":        {electionsAt: []int64{4, 4, 4}},
		"with deleted records":                {electionsAt: []int64{1, 6}, start: 3},
		"with all remote records deleted":     {start: 4},
		"with the start inside the local one": {start: 5},
	} {
		t.Run(name, func(t *testing.T) {
			w := tieredWorld(t)
			for _, offset := range c.electionsAt {
				w.fillTo(1, offset)
				w.publish(elect("t", 1))
			}
			w.fillTo(1, 9)
			w.offloadTo(1, 4)
			w.must(w.partition(1, "t").RaiseStart(c.start, NoEpoch))
			w.addBroker(2, "/d")
			w.settle()
			w.wantOffsets(2, c.start, max(c.start, 4), 9)
			w.isr("t", 1, 2)
			if c.start < 4 {
				w.wantSameHistory()
			}
			w.wantRecords(2, c.start, 9)
		})
	}
}

func TestFollowerThatWasAwayContinuesAfterTheRemotePart(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.fillTo(1, 3)
	w.settle()
	b := w.stop(2)
	w.deliver(1)
	w.clock = w.clock.Add(time.Minute)
	w.fillTo(1, 9)
	w.offloadTo(1, 6)
	b.start()
	w.settle()
	w.wantOffsets(2, 0, 6, 9)
	w.wantSameHistory()

	b.cut(nil)
	b.start()
	w.settle()
	w.publish(elect("t", 2))
	w.settle()
	w.wantRecords(2, 0, 9)
}

func TestEmptyFollowerSkipsAllCopiedRecordsOnRequest(t *testing.T) {
	for name, c := range map[string]struct {
		leaderKnowsCopies bool
		localStart        int64
	}{
		"the leader knows the copies":    {true, 8},
		"the leader does not know these": {false, 4},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := offloadedWorld(t)
			w.copyTo(1, 8)
			if !c.leaderKnowsCopies {
				w.stop(1).start()
				w.publish(elect("t", 1))
				w.fillTo(1, 10)
			}
			w.addBroker(2, "/d")
			fetching := fetcher.DefaultConfig()
			fetching.FromLastTiered = true
			w.brokers[2].manager.o.Fetching = func() fetcher.Config { return fetching }
			w.settle()
			w.wantOffsets(2, 0, c.localStart, w.partition(1, "t").Log().EndOffset())
			w.wantSameHistory()
		})
	}
}

// The old leader has uploaded a segment. After an unclean election, the new leader has only the
// first record of that segment, followed by different records. A new follower must start its local
// log in the middle of that remote segment, and join the ISR.
func TestFollowerContinuesInsideASegmentWithALostEnd(t *testing.T) {
	lost := tieredWorld(t)
	lost.fillTo(1, 5)
	lost.copyTo(1, 4)

	w := tieredWorld(t)
	w.tier.segments = lost.tier.segments
	w.fillTo(1, 3)
	w.publish(elect("t", 1))
	w.produce(1, "t", AcksLeader, nil, "longer than the rest of the segment")
	w.fillTo(1, 5)
	l := w.partition(1, "t").Log()
	l.SetCopied(3, 0)
	_, err := deleteCopied(l)
	w.must(err)
	w.wantOffsets(1, 0, 3, 5)

	w.addBroker(2, "/d")
	w.settle()
	w.wantOffsets(2, 0, 3, 5)
	w.wantSameHistory()
	w.isr("t", 1, 2)
}

func TestFollowerKeepsItsLogUntilItCanContinue(t *testing.T) {
	for name, c := range map[string]struct {
		obstruct func(w *world)
		problem  string
	}{
		"the store is down": {func(w *world) { w.tier.err = errors.New("connection refused") }, "connection refused"},
		"the broker has no tier": {
			func(w *world) { w.brokers[2].manager.o.Tier = nil }, "remote.log.storage.system.enable",
		},
		"the snapshot is damaged": {func(w *world) { w.tier.segments[2].producers[20] ^= 1 }, "crc"},
		"its settings give the remote records up": {func(w *world) {
			w.change(setting("t", "remote.storage.enable", "false"), setting("t", "remote.log.delete.on.disable", "true"))
			w.deliver(2)
		}, "give them up"},
	} {
		test := func(t *testing.T) {
			w := tieredWorld(t)
			w.addBroker(2, "/d")
			w.fillTo(1, 3)
			w.settle()
			w.publish(elect("t", 1, 1))
			w.fillTo(1, 9)
			w.offloadTo(1, 6)
			c.obstruct(w)
			for range 40 {
				w.fetch(2, 1)
				w.clock = w.clock.Add(5 * time.Second)
				time.Sleep(5 * time.Second)
			}
			w.wantOffsets(2, 0, 0, 3)
			problems := ""
			w.brokers[2].manager.ReportProblems(func(p health.Problem) { problems += p.Detail })
			if !strings.Contains(problems, c.problem) {
				t.Errorf("got the problems %q, want one with %q", problems, c.problem)
			}
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
	}
}

// servedRemote is a fake connection to another broker's replica manager. Each response takes a
// millisecond.
type servedRemote struct {
	requests chan func()
	t        *testing.T
	to       *Manager
}

func connectTo(t *testing.T, to *Manager) fetcher.Conn {
	r := servedRemote{make(chan func(), 16), t, to}
	go func() {
		for serve := range r.requests {
			time.Sleep(time.Millisecond)
			serve()
		}
	}()
	return r
}

func (r servedRemote) SendFetch(req *kmsg.FetchRequest, done func(*kmsg.FetchResponse, func(), error)) {
	r.Send(req, func(resp kmsg.Response, err error) { done(resp.(*kmsg.FetchResponse), func() {}, err) })
}

func (r servedRemote) Send(req kmsg.Request, done func(kmsg.Response, error)) {
	r.requests <- func() { done(r.to.Serve(serialized(r.t, req)), nil) }
}

func (r servedRemote) Close() { close(r.requests) }

func TestStoreThatHangsDelaysNoOtherPartitionAndNoStop(t *testing.T) {
	for _, answers := range []bool{true, false} {
		t.Run(fmt.Sprint("it answers in the end: ", answers), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, _ := offloadedWorld(t)
				w.tier.arrived = make(chan struct{})
				w.addBroker(2, "/d")
				w.topic("u", 1, 2)
				w.produce(1, "u", AcksLeader, nil, "a")

				// Recreate broker 2's replica manager so that it works in background goroutines
				// instead of inline.
				b := w.brokers[2]
				o := b.manager.o
				o.Inline = false
				o.Alter = nil
				o.Clock = time.Now
				o.Connect = func(context.Context, int32) (fetcher.Conn, error) { return connectTo(t, w.brokers[1].manager), nil }
				w.brokers[1].manager.o.Alter = nil
				b.manager = NewManager(o)
				b.image = metadata.NewImage(w.cluster)
				b.seen = 0
				b.stepTogether()

				time.Sleep(20 * time.Millisecond)
				w.produce(1, "u", AcksLeader, nil, "b")
				time.Sleep(20 * time.Millisecond)
				w.same("u", []string{"a@0", "b@0"}, 2)
				w.wantOffsets(2, 0, 0, 0)
				if answers {
					close(w.tier.arrived)
					time.Sleep(20 * time.Millisecond)
					w.wantOffsets(2, 0, 4, 9)
				}
				before := time.Now()
				b.manager.Close()
				if waited := time.Since(before); waited > 0 {
					t.Errorf("the stop has waited for %v", waited)
				}
				time.Sleep(20 * time.Millisecond) // let the responses in flight arrive
			})
		})
	}
}

func TestHoleThatTheRemoteTierCoversIsNotFetched(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.fillTo(1, 9)
	w.settle()
	w.brokers[2].dirs.SetBrokerEpoch(1)
	b := w.stop(2)
	w.must(b.fs.Remove(fmt.Sprintf("/d/%s/%020d.log", logfile.PartitionDirName("t", 0), 2)))
	w.offloadTo(1, 6)
	b.start()
	w.wantHole(2, true)
	w.settle()
	w.wantOffsets(2, 0, 4, 9)
	w.wantRecords(2, 0, 9)
	w.wantHole(2, false)
	b.wantSetAside(0)
}

// A follower of a tiered partition loses its first local segment while it is stopped. After the
// restart it must close the gap, and end up with all of the leader's records.
func TestFollowerWithoutItsFirstLocalSegmentHasNoGap(t *testing.T) {
	for _, leaderStart := range []int64{0, 2, 4, 6} {
		t.Run(fmt.Sprint("the leader starts at ", leaderStart), func(t *testing.T) {
			w, _ := offloadedWorld(t)
			w.addBroker(2, "/d")
			w.settle()
			w.brokers[2].dirs.SetBrokerEpoch(1)
			b := w.stop(2)
			w.must(b.fs.Remove(fmt.Sprintf("/d/%s/%020d.log", logfile.PartitionDirName("t", 0), 4)))
			w.must(w.partition(1, "t").RaiseStart(leaderStart, NoEpoch))
			b.start()
			w.wantHole(2, true)
			w.settle()
			w.wantHole(2, false)
			w.wantOffsets(2, leaderStart, max(leaderStart, 4), 9)
			w.wantRecords(2, leaderStart, 9)
		})
	}
}

func TestFollowerSetsAsideRecordsThatTheStoreLacks(t *testing.T) {
	for name, c := range map[string]struct {
		lacksBelow  int64
		leaderStart int64
		aside       int
	}{
		"it has all":                  {0, 0, 0},
		"it lacks the first ones":     {2, 0, 1},
		"the leader has deleted them": {2, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := tieredWorld(t)
			w.addBroker(2, "/d")
			w.fillTo(1, 3)
			w.settle()
			w.publish(elect("t", 1, 1))
			w.fillTo(1, 9)
			w.offloadTo(1, 6)
			w.tier.lacksBelow = c.lacksBelow
			w.must(w.partition(1, "t").RaiseStart(c.leaderStart, NoEpoch))
			w.settle()
			w.wantOffsets(2, c.leaderStart, 6, 9)
			if aside := w.brokers[2].setAside(); len(aside) != c.aside {
				t.Errorf("set aside: %+v, want %d logs", aside, c.aside)
			}
		})
	}
}

// A follower is restarted while it waits for the remote store, and then fetches records. The
// store's late response must not replace the follower's log. That would drop records which the
// leader counts as replicated.
func TestLateAnswerOfTheTierDoesNotReplaceALogThatWasMoved(t *testing.T) {
	w := tieredWorld(t)
	w.addBroker(2, "/d")
	w.settle()
	f := w.partition(2, "t").role.Load().follower
	w.brokers[2].manager.restartFollower(f.p, f.p.role.Load())
	w.fillTo(1, 3)
	w.settle()
	wantErr(t, "the late answer", f.replaceLog(log.RemoteState{}), errRoleEnded)
	w.wantOffsets(2, 0, 0, 3)
}
