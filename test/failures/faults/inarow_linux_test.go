package faults

import (
	"testing"
	"time"

	"gregor/test/kit"
)

// resumesWithin is the time within which writes must resume after the network is repaired. TCP
// alone is too slow for this, because it doubles its delay after each failed retransmission. After
// two faults in a row, that delay exceeds ten seconds.
const resumesWithin = 5 * time.Second

// inARow lists pairs of network faults in quick succession. Some connections have not recovered
// from the first fault when the second begins. Clients can reach every node throughout.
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

// cutFromNodes cuts the network links between the given node and all other nodes, including
// ZooKeeper.
func (s *scene) cutFromNodes(id int) {
	for other := 1; other < len(s.net.hosts); other++ {
		if other != id {
			s.net.set(condition{cut: true}, link{id, other}, link{other, id})
		}
	}
}

// everyPartitionMoves waits until a new record has been acknowledged in every partition, and
// returns how long that took.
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

// TestFaultsInARow checks that writes resume after consecutive network faults. In `make soak`, it
// also checks how quickly they resume.
func TestFaultsInARow(t *testing.T) { playInARow(t, startCluster) }

// TestFaultsInARowOnZooKeeper is like TestFaultsInARow, but keeps the metadata in ZooKeeper.
func TestFaultsInARowOnZooKeeper(t *testing.T) {
	kit.SoakOnly(t)
	playInARow(t, startClusterOnZooKeeper)
}
