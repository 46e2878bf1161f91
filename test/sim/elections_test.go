package sim

import (
	"slices"
	"testing"
	"testing/cryptotest"
	"time"

	"gregor/internal/storage/replica"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// story is a simulated cluster with scripted faults, for sequences of events that random faults
// rarely produce. It has five nodes. Partition a-0 has replicas on three of them, none of which is
// the initial active controller.
type story struct {
	*cluster
	t        *testing.T
	seed     uint64
	replicas []*node
}

func newStory(t *testing.T, seed uint64) *story {
	cryptotest.SetGlobalRandom(t, seed)
	s := &story{cluster: newCluster(seed, Options{Nodes: 5, Replicas: 3, MinISR: 1, Power: powerFlushed}), t: t, seed: seed}
	s.heal()
	s.await("all nodes run", s.healthy)
	controller := s.nodes[0].proc.ctrl.Leader()
	s.replicas = slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n.id == controller })[:3]
	assignment := []kmsg.CreateTopicsRequestTopicReplicaAssignment{
		{Replicas: []int32{s.replicas[0].id, s.replicas[1].id, s.replicas[2].id}},
	}
	s.askController(&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "a", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: assignment},
	}})
	return s
}

// await advances the simulation until the condition is true. The test fails if that takes longer
// than healTime.
func (s *story) await(what string, holds func() bool) {
	s.t.Helper()
	deadline := s.w.now + healTime
	for at := s.w.now; s.w.err == nil && !holds(); at += 10 * time.Millisecond {
		if at > deadline {
			s.w.failf("waited in vain until %s", what)
		}
		s.w.run(at)
	}
	if s.w.err != nil {
		s.t.Fatalf("seed %d: %v", s.seed, s.w.err)
	}
}

// writeAt waits until the given node leads partition a-0, and then produces a batch with acks=1.
func (s *story) writeAt(leader *node) {
	s.t.Helper()
	s.await("the next replica leads", func() bool {
		id, _ := s.leaderOf("a", 0)
		return id == leader.id
	})
	p := &producer{c: s.cluster, id: 100 + leader.id, topic: "a", acks: replica.AcksLeader}
	p.send(p.next())
	s.await("the batch is written", func() bool { return p.sent > 0 })
}

// Two leaders fail one after the other, each with different uncommitted records. A third leader
// commits the first leader's records, and writes none of its own. Then all nodes restart. The
// committed records must survive, although the second leader's log has a later epoch.
func TestCommittedRecordsOutliveALaterEpoch(t *testing.T) {
	for seed := range kit.Seeds(kit.Size(2, 20)) {
		s := newStory(t, seed)
		first, second, third := s.replicas[0], s.replicas[1], s.replicas[2]
		for _, other := range []*node{first, third} {
			s.cutLink(second.id, other.id, time.Hour)
			s.cutLink(other.id, second.id, time.Hour)
		}
		s.writeAt(first)
		partition := s.check.order[0]
		s.await("the third replica has the records", func() bool {
			end, _ := s.check.logEnd(partition, third.id)
			return end > 0
		})
		first.down(false)
		s.writeAt(second)
		second.down(false)
		s.await("the records are committed", func() bool { return partition.end() > 0 })
		for _, n := range s.nodes {
			n.down(seed%2 == 0)
		}
		s.heal()
		s.await("all replicas are in sync", s.healthy)
	}
}
