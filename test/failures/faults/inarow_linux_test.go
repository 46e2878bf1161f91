package faults

import (
	"testing"
	"time"

	"gregor/test/kit"
)

// resumesWithin bounds how long writes rest after the network is whole again. TCP by itself sends
// what was lost again only when as much time has passed as before the last try, which failed: after
// two faults in a row more than ten seconds later.
const resumesWithin = 5 * time.Second

// inARow are faults of the network that follow each other so soon that some of what the first one
// stopped is still silent when the second begins. Clients reach every node all the time.
var inARow = []fault{
	{"all nodes apart, twice", func(s *scene) {
		for _, d := range []time.Duration{7 * time.Second, 6 * time.Second} {
			s.net.heal()
			s.wait(500 * time.Millisecond)
			for id := 1; id < len(s.net.hosts); id++ {
				s.cutFromNodes(id)
			}
			s.wait(d)
		}
	}},
	{"one node cut off, then another", func(s *scene) {
		for id := 1; id <= 2; id++ {
			s.net.heal()
			s.cutFromNodes(id)
			s.wait(silence)
		}
	}},
	{"one node cut off, then the controller", func(s *scene) {
		id := s.controller()
		s.cutFromNodes(id%brokers + 1)
		s.wait(silence)
		s.net.heal()
		s.cutFromNodes(id)
		s.wait(2 * silence)
	}},
}

// cutFromNodes takes all other nodes away from one, ZooKeeper too.
func (s *scene) cutFromNodes(id int) {
	for other := 1; other < len(s.net.hosts); other++ {
		if other != id {
			s.net.set(condition{cut: true}, link{id, other}, link{other, id})
		}
	}
}

// everyPartitionMoves waits until something is acknowledged in each partition that was not before.
func (l *load) everyPartitionMoves() time.Duration {
	l.t.Helper()
	count := func() (n [partitions]int) {
		for _, w := range l.writers {
			w.mu.Lock()
			for p := range n {
				n[p] += len(w.acked[p])
			}
			w.mu.Unlock()
		}
		return n
	}
	began, before := time.Now(), count()
	kit.Until(l.t, "records are acknowledged in every partition", func() bool {
		for p, n := range count() {
			if n <= before[p] {
				return false
			}
		}
		return true
	})
	return time.Since(began)
}

func playInARow(t *testing.T, start func(testing.TB) *cluster) {
	needNamespaces(t)
	order := kit.Size(named(inARow, "one node cut off, then another"), inARow)
	if *only != "" {
		order = named(inARow, *only)
	}
	if len(order) == 0 {
		t.Skip("the flags leave no fault for this cluster")
	}
	c := start(t)
	l := startLoad(t, c)
	defer l.stop()
	s := &scene{cluster: c, load: l}
	l.progress(kit.Size[int64](200, 500))
	for _, f := range order {
		f.play(s)
		s.net.heal()
		kit.AtMost(t, f.name+": the first writes after the network was whole again", l.everyPartitionMoves(), resumesWithin)
		t.Logf("%s: whole after %v more", f.name, s.awaitWhole().Round(time.Millisecond))
	}
	l.finish()
}

// TestFaultsInARow checks that writes go on when the network is back, and in the soak how soon.
func TestFaultsInARow(t *testing.T) { playInARow(t, startCluster) }

// TestFaultsInARowOnZooKeeper is the same with the metadata in ZooKeeper.
func TestFaultsInARowOnZooKeeper(t *testing.T) {
	kit.SoakOnly(t)
	playInARow(t, startClusterOnZooKeeper)
}
