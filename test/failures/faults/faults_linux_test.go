package faults

import (
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"gregor/test/kit"
)

// fault is a failure to inject into a cluster. Its play function causes the failure, and ends it
// before returning.
type fault struct {
	name string
	play func(*scene)
}

// scene holds what is needed to inject one fault: the cluster, its workload and a random source.
type scene struct {
	*cluster
	load   workload
	random *rand.Rand
}

// workload is client traffic that runs while faults are injected, and verifies its own results.
type workload interface {
	done() int64                    // returns the number of acknowledged records
	progress(n int64) time.Duration // waits for n more acknowledged records
	groupMoves()                    // waits until the consumer group commits offsets
	check()                         // runs the checks that are possible under load
	finish()                        // stops the workload, and runs all checks
	stop()                          // stops the workload without checks
}

// silence is how long a node stays paused or cut off. It exceeds the broker session timeout, so the
// node gets fenced.
const silence = 4 * time.Second

var faults = []fault{
	{"kill a leader", func(s *scene) { s.killed(s.leader(s.partition())) }},
	{"kill the controller", func(s *scene) { s.killed(s.controller()) }},
	{"kill a follower", func(s *scene) { s.killed(s.other(s.leader(s.partition()))) }},
	{"kill everybody", func(s *scene) {
		for _, n := range s.nodes[1:] {
			n.signal(syscall.SIGKILL)
		}
		for _, n := range s.nodes[1:] {
			n.process.Wait(s.t)
			n.start(s.t)
		}
	}},
	{"pause a leader", func(s *scene) { s.paused(s.leader(s.partition())) }},
	{"pause the controller", func(s *scene) { s.paused(s.controller()) }},
	{"pause everybody", func(s *scene) {
		for _, n := range s.nodes[1:] {
			n.signal(syscall.SIGSTOP)
		}
		s.wait(silence)
		for _, n := range s.nodes[1:] {
			n.signal(syscall.SIGCONT)
		}
	}},
	{"cut off a leader", func(s *scene) { s.cutOff(s.leader(s.partition())) }},
	{"cut off the controller", func(s *scene) { s.cutOff(s.controller()) }},
	{"cut one direction", func(s *scene) {
		// Cut each link between one node and the other nodes in one random direction. Clients can
		// still reach the node.
		id := s.any()
		for other := 1; other <= s.size(); other++ {
			if other == id {
				continue
			}
			l := link{id, other}
			if s.random.IntN(2) == 0 {
				l = link{other, id}
			}
			s.net.set(condition{cut: true}, l)
		}
		s.wait(silence)
		s.net.heal()
	}},
	{"cut between two", func(s *scene) {
		a := s.any()
		b := s.other(a)
		s.net.set(condition{cut: true}, link{a, b}, link{b, a})
		s.wait(silence)
		s.net.heal()
	}},
	{"delay", func(s *scene) {
		id := s.any()
		d := time.Duration(20+s.random.IntN(150)) * time.Millisecond
		for other := 0; other <= s.size(); other++ {
			s.net.set(condition{delay: d}, link{id, other}, link{other, id})
		}
		s.wait(silence)
		s.net.heal()
	}},
	{"rolling restart", func(s *scene) {
		for _, n := range s.nodes[1:] {
			n.stop(s.t)
			n.start(s.t)
			s.awaitWhole()
		}
	}},
}

// TestFaults injects faults into a cluster whose nodes are both brokers and controllers.
func TestFaults(t *testing.T) {
	playRounds(t, plan{
		faults: faults, rounds: *rounds, soakRounds: 26,
		gate: []string{
			"kill a leader", "pause the controller", "cut off a leader", "kill everybody", "cut one direction", "rolling restart",
		},
	}, startCluster, func(t testing.TB, c *cluster) workload { return startLoad(t, c) })
}

func playRounds(t *testing.T, p plan, start func(testing.TB) *cluster, work func(testing.TB, *cluster) workload) {
	needNamespaces(t)
	t.Logf("GREGOR_SEED=%d", kit.Seed())
	order := p.order(t)
	c := start(t)
	s := &scene{cluster: c, load: work(t, c), random: rand.New(rand.NewPCG(kit.Seed(), 0))}
	defer s.load.stop()
	s.load.progress(kit.Size[int64](200, 500))
	for round, f := range order {
		before, began := s.load.done(), time.Now()
		f.play(s)
		during, took := s.load.done()-before, time.Since(began)
		next := s.load.progress(100)
		whole := s.awaitWhole()
		s.load.groupMoves()
		t.Logf("%3d %-34s %5d acknowledged in %5.1fs; after it the next 100 in %v, whole in %v",
			round+1, f.name, during, took.Seconds(), next.Round(time.Millisecond), whole.Round(time.Millisecond))
		if round%10 == 9 {
			s.load.check()
		}
	}
	s.load.finish()
	t.Logf("%d records acknowledged", s.load.done())
}

func (s *scene) partition() int32 { return int32(s.random.IntN(partitions)) }

func (s *scene) any() int { return 1 + s.random.IntN(s.size()) }

// other returns a random node id other than id.
func (s *scene) other(id int) int {
	for {
		if n := s.any(); n != id {
			return n
		}
	}
}

// wait lets time pass with the fault in place.
func (s *scene) wait(d time.Duration) { <-time.After(d) }

// killed kills a node, waits until the cluster has acknowledged 50 more records, and restarts the
// node. An id of 0 selects a random node.
func (s *scene) killed(id int) {
	if id == 0 {
		id = s.any()
	}
	s.nodes[id].process.Kill()
	s.load.progress(50)
	s.nodes[id].start(s.t)
}

func (s *scene) paused(id int) {
	if id == 0 {
		id = s.any()
	}
	s.nodes[id].signal(syscall.SIGSTOP)
	s.wait(silence)
	s.nodes[id].signal(syscall.SIGCONT)
}

// cutOff disconnects a node from the other nodes for a while. Half of the time, it disconnects the
// node from the clients too. An id of 0 picks a random node.
func (s *scene) cutOff(id int) {
	if id == 0 {
		id = s.any()
	}
	first := s.random.IntN(2)
	for other := first; other <= s.size(); other++ {
		s.net.set(condition{cut: true}, link{id, other}, link{other, id})
	}
	s.wait(silence)
	s.net.heal()
}
