package faults

import (
	"syscall"
	"testing"
	"time"
)

// onZooKeeper lists the additional faults for a cluster that keeps its metadata in ZooKeeper.
var onZooKeeper = []fault{
	{"kill ZooKeeper", func(s *scene) {
		s.zooKeeper.process.Kill()
		s.load.progress(100) // the current partition leaders keep serving
		s.zooKeeper.start(s.t)
	}},
	{"kill the controller", func(s *scene) { s.killed(s.controller()) }},
	{"kill ZooKeeper and the controller", func(s *scene) {
		id := s.controller()
		if id == 0 {
			id = s.any()
		}
		s.zooKeeper.signal(syscall.SIGKILL)
		s.nodes[id].process.Kill()
		s.zooKeeper.process.Wait(s.t)
		s.zooKeeper.start(s.t)
		s.load.progress(50)
		s.nodes[id].start(s.t)
	}},
	{"kill a leader while ZooKeeper is away", func(s *scene) {
		// Nobody can take over before ZooKeeper is back.
		id := s.leader(s.partition())
		if id == 0 {
			id = s.any()
		}
		s.zooKeeper.process.Kill()
		s.nodes[id].process.Kill()
		s.wait(time.Second)
		s.zooKeeper.start(s.t)
		s.load.progress(50)
		s.nodes[id].start(s.t)
	}},
	{"kill everybody", func(s *scene) {
		all := append([]*node{s.zooKeeper}, s.nodes[1:]...)
		for _, n := range all {
			n.signal(syscall.SIGKILL)
		}
		s.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		for _, n := range all {
			n.process.Wait(s.t)
			n.start(s.t)
		}
	}},
	{"pause ZooKeeper", func(s *scene) {
		s.zooKeeper.signal(syscall.SIGSTOP)
		s.wait(silence)
		s.zooKeeper.signal(syscall.SIGCONT)
	}},
	// The controller's session expires, so it has been replaced by the time it resumes.
	{"pause the controller", func(s *scene) { s.paused(s.controller()) }},
	{"pause a leader", func(s *scene) { s.paused(s.leader(s.partition())) }},
	{"cut the controller off from ZooKeeper", func(s *scene) { s.cutFromZooKeeper(s.controller()) }},
	{"cut a broker off from ZooKeeper", func(s *scene) { s.cutFromZooKeeper(s.any()) }},
	{"cut everybody off from ZooKeeper", func(s *scene) {
		for id := 1; id <= brokers; id++ {
			s.net.set(condition{cut: true}, link{id, zooKeeperHost}, link{zooKeeperHost, id})
		}
		s.wait(silence)
		s.net.heal()
	}},
	{"cut the controller off from brokers", func(s *scene) { s.cutFromBrokers(s.controller()) }},
	{"cut a leader off from brokers", func(s *scene) { s.cutFromBrokers(s.leader(s.partition())) }},
	{"cut off the controller", func(s *scene) {
		id := s.controller()
		s.net.set(condition{cut: true}, link{id, zooKeeperHost}, link{zooKeeperHost, id})
		s.cutFromBrokers(id)
	}},
	{"slow ZooKeeper", func(s *scene) {
		for id := 1; id <= brokers; id++ {
			s.net.set(condition{delay: 100 * time.Millisecond}, link{id, zooKeeperHost}, link{zooKeeperHost, id})
		}
		s.wait(silence)
		s.net.heal()
	}},
	{"restart ZooKeeper in order", func(s *scene) {
		s.zooKeeper.stop(s.t)
		s.zooKeeper.start(s.t)
	}},
	{"rolling restart", func(s *scene) {
		for _, n := range s.nodes[1:] {
			n.stop(s.t)
			n.start(s.t)
			s.awaitWhole()
		}
	}},
}

// cutFromZooKeeper disconnects a broker from ZooKeeper until its session has expired. An id of 0
// picks any broker.
func (s *scene) cutFromZooKeeper(id int) {
	if id == 0 {
		id = s.any()
	}
	s.net.set(condition{cut: true}, link{id, zooKeeperHost}, link{zooKeeperHost, id})
	s.wait(silence)
	s.net.heal()
}

// cutFromBrokers temporarily cuts the network between one broker and all other brokers. Its
// connections to ZooKeeper and to clients keep working.
func (s *scene) cutFromBrokers(id int) {
	if id == 0 {
		id = s.any()
	}
	for other := 1; other <= brokers; other++ {
		s.net.set(condition{cut: true}, link{id, other}, link{other, id})
	}
	s.wait(silence)
	s.net.heal()
}

// TestFaultsOnZooKeeper runs a cluster on gregor's ZooKeeper server, and injects failures of
// ZooKeeper, brokers and network links.
func TestFaultsOnZooKeeper(t *testing.T) {
	playRounds(t, plan{
		faults: onZooKeeper, rounds: *zkRounds, soakRounds: len(onZooKeeper),
		gate: []string{
			"kill ZooKeeper and the controller", "pause the controller", "cut everybody off from ZooKeeper",
			"cut a leader off from brokers", "kill everybody",
		},
	}, startClusterOnZooKeeper, func(t testing.TB, c *cluster) workload { return startLoad(t, c) })
}
