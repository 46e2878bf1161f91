package raft

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// migration lets each simulated voter switch between gregor and Apache Kafka when it restarts.
// Apache Kafka is imitated by gregor's Raft engine, restricted to Kafka's requests and to snapshots
// without a Raft index. The tests in test/interop use the real Apache Kafka.
type migration struct {
	events []event
	seen   map[string]int // how many times each kind of response or event has occurred
}

type event struct {
	at int
	do func()
}

func (m *migration) run(now int) {
	for i := 0; m != nil && i < len(m.events); i++ {
		if e := m.events[i]; e.at <= now {
			m.events = slices.Delete(m.events, i, i+1)
			i--
			e.do()
		}
	}
}

func (n *simNode) chooseProgram() {
	if n.w.migration == nil {
		return
	}
	dir := filepath.Join(n.o.Dir, metalog.TopicDir)
	if found, _ := metalog.ListCheckpoints(n.disk, dir); n.apache && len(found) > 0 {
		c := found[len(found)-1]
		s, voters, err := metalog.OpenCheckpoint(n.disk, dir, c)
		if err == nil {
			err = metalog.WriteCheckpoint(n.disk, dir, c, voters, journal.Snapshot{Values: s.Values}, 0)
		}
		if err != nil {
			n.w.fatal("%v", err)
		}
		n.w.migration.seen["other indexes"]++
	}
	n.apache = n.w.rnd.IntN(5) < 2
	n.w.note("node %d stands for Apache Kafka: %v", n.id, n.apache)
}

// meet tells a newly started node and each of its peers whether they must use Apache Kafka's
// protocol with each other. Real nodes find that out when they connect.
func (n *simNode) meet() {
	for _, other := range n.w.nodes {
		if n.w.migration != nil && other != n && other.e != nil {
			n.e.setRunsApache(other.id, n.apache || other.apache)
			other.e.setRunsApache(n.id, n.apache || other.apache)
		}
	}
}

// carry simulates sending a message: it schedules the do function after a random network delay. If
// the link is cut or the message is lost, the function never runs.
func (w *world) carry(from, to int32, do func()) {
	if !w.cut[[2]int32{from, to}] && w.rnd.Float64() >= w.loss/3 {
		w.migration.events = append(w.migration.events, event{w.now + 1 + w.rnd.IntN(w.delay) + w.rnd.IntN(100)/99*w.rnd.IntN(200), do})
	}
}

func (n *simNode) postCalls() {
	w, calls := n.w, n.e.calls
	n.e.calls = nil
	for _, c := range calls {
		ended, to := false, w.node(c.to)
		end := func(resp kmsg.Response, err error) {
			if !ended {
				ended = true
				n.run(func() { c.done(resp, err) })
			}
		}
		w.migration.events = append(w.migration.events, event{w.now + 70 + w.rnd.IntN(100), func() { end(nil, peer.ErrTimeout) }})
		reply := func(resp kmsg.Response) {
			a := parseApacheResponse(resp, nil)
			for what, is := range map[string]bool{
				kmsg.NameForKey(resp.Key()): true, "granted": a.granted, "records": len(a.read.Records) > 0,
				"diverging": a.read.Diverging != nil, "snapshot": a.read.Snapshot != nil,
			} {
				if is {
					w.migration.seen[what]++
				}
			}
			w.carry(c.to, n.id, func() { end(resp, nil) })
		}
		w.carry(n.id, c.to, func() {
			to.run(func() { e := to.e; e.enqueue(func(loop *eventLoop) error { return loop.answerApache(c.req, reply) }) })
		})
	}
}

// This test is like TestSimulation and TestSimulationOfVoters, but the voters switch between gregor
// and Apache Kafka.
func TestSimulationOfMigration(t *testing.T) {
	seen, list := map[string]int{}, seeds(80)
	if !kit.Race {
		// These seeds produce rare scenarios in which voters get new disks.
		list = append(list, 154, 245, 765, 1465)
	}
	played := 0 // the number of seeds that ran; -run may skip some
	for _, seed := range list {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			played++
			w := newWorld(t, seed, 3+2*int(seed%2))
			defer w.close()
			w.migration, w.changes = &migration{seen: seen}, seed%5 == 0
			for range 4 {
				for _, n := range w.nodes {
					n.stop(false)
					n.start()
				}
				for range 500 {
					w.unit()
					w.work()
					if w.rnd.IntN(30) == 0 {
						w.fault()
					}
					if leader := w.leader(); w.changes && leader != nil && w.rnd.IntN(60) == 0 {
						w.operate(leader)
					}
				}
				w.heal()
			}
		})
	}
	t.Log(seen)
	for _, what := range []string{
		"Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "granted", "records", "diverging", "snapshot", "other indexes",
	} {
		if seen[what] == 0 && played >= 20 {
			t.Errorf("no world had %q", what)
		}
	}
}
