package run

import (
	"cmp"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

// pick returns the next moves of a queue, in its order, and the rest. At most parallel moves copy at a time. The throttle is for each
// broker, so one broker receives only some of them, and the others can use their own. Moves that are stuck do not count.
func pick(queue, running []*move, parallel int, up map[int32]bool) (next, rest []*move) {
	perBroker := max(parallel/2, 5)
	room := min(movesPerPlace*parallel, MaxParallel)
	copying := 0
	receiving := map[int32]int{}
	count := func(receivers []int32) {
		if len(receivers) > 0 {
			copying++
		}
		for _, broker := range receivers {
			receiving[broker]++
		}
	}
	for _, m := range running {
		if !m.stuck {
			count(m.receivers())
			continue
		}
		room--
	}
	isBusy := func(broker int32) bool { return !up[broker] || receiving[broker] >= perBroker }
	for i, m := range queue {
		// Moves that copy nothing wait for a free place too. So a long queue is not searched at every look.
		if copying >= min(parallel, room) || len(next) >= batchSize {
			return next, joinQueue(rest, queue, i)
		}
		receivers := m.receivers()
		if slices.ContainsFunc(receivers, isBusy) {
			rest = append(rest, m)
			continue
		}
		count(receivers)
		next = append(next, m)
	}
	return next, rest
}

// joinQueue returns the skipped moves, followed by the queue from an index on.
func joinQueue(skipped, queue []*move, index int) []*move {
	if len(skipped) == 0 {
		return queue[index:]
	}
	return append(skipped, queue[index:]...)
}

func findTopic(c *plan.Cluster, name string) *plan.Topic {
	i, found := slices.BinarySearchFunc(c.Topics, name, func(t plan.Topic, name string) int { return cmp.Compare(t.Name, name) })
	if !found {
		return nil
	}
	return &c.Topics[i]
}

func findBroker(c *plan.Cluster, id int32) *plan.Broker {
	i, found := slices.BinarySearchFunc(c.Brokers, id, func(b plan.Broker, id int32) int { return cmp.Compare(b.ID, id) })
	if !found {
		return nil
	}
	return &c.Brokers[i]
}

func replicasOf(p *plan.Partition) []int32 {
	brokers := make([]int32, len(p.Replicas))
	for i, r := range p.Replicas {
		brokers[i] = r.Broker
	}
	return brokers
}

// differences compares two looks at a cluster. moved has the replicas that the run has given to partitions in between. It returns the
// partitions that somebody else has reassigned, and whether anything but the run's moves and the sizes has changed.
func differences(before, after *plan.Cluster, moved map[ident.TopicPartition][]int32) (reassigned []ident.TopicPartition, changed bool) {
	sameDir := func(a, b plan.Dir) bool {
		return a.Path == b.Path && a.Cordoned == b.Cordoned && a.Offline == b.Offline
	}
	sameBroker := func(a, b plan.Broker) bool {
		return a.ID == b.ID && a.Down == b.Down && slices.EqualFunc(a.Dirs, b.Dirs, sameDir)
	}
	changed = !slices.EqualFunc(before.Brokers, after.Brokers, sameBroker) || len(before.Topics) != len(after.Topics)
	for _, topic := range after.Topics {
		old := findTopic(before, topic.Name)
		if old == nil || old.ID != topic.ID {
			changed = true
			continue
		}
		changed = changed || len(old.Partitions) != len(topic.Partitions)
		for i := range min(len(old.Partitions), len(topic.Partitions)) {
			name := ident.TopicPartition{Topic: topic.Name, Partition: int32(i)}
			expected, ours := moved[name]
			if !ours {
				expected = replicasOf(&old.Partitions[i])
			}
			if !sameBrokers(replicasOf(&topic.Partitions[i]), expected) {
				reassigned = append(reassigned, name)
			}
			// The last plan could not use a partition that was moving.
			changed = changed || old.Partitions[i].Moving
		}
	}
	return reassigned, changed || len(reassigned) > 0
}

// demandedPart returns the part of a goal without which a run has failed: all but evenness.
func demandedPart(g plan.Goal) plan.Goal {
	g.Even = false
	g.Relieve = false
	g.Fill = nil
	return g
}

// asksForMoves reports whether a plan for a goal can have any.
func asksForMoves(g plan.Goal) bool {
	return g.Even || g.Relieve || g.ReplicationFactor > 0 || len(g.Fill)+len(g.Empty)+len(g.EmptyDirs) > 0
}

// forExistingTopics leaves the topics that are gone out of a goal. Without any of them nothing is left to do.
func forExistingTopics(g plan.Goal, c *plan.Cluster) plan.Goal {
	if len(g.Topics) == 0 {
		return g
	}
	g.Topics = slices.DeleteFunc(slices.Clone(g.Topics), func(name string) bool { return findTopic(c, name) == nil })
	if len(g.Topics) == 0 {
		return plan.Goal{}
	}
	return g
}

func coversTopic(g plan.Goal, topic string) bool {
	return len(g.Topics) == 0 || slices.Contains(g.Topics, topic)
}

// dependsOn reports whether the demanded part of a goal is about a partition with replicas on these brokers.
func dependsOn(g plan.Goal, topic string, brokers []int32) bool {
	hasDir := slices.ContainsFunc(g.EmptyDirs, func(d plan.DirName) bool { return slices.Contains(brokers, d.Broker) })
	return coversTopic(g, topic) && (g.ReplicationFactor > 0 || overlap(g.Empty, brokers) || hasDir)
}

// withPinned returns the cluster so that a plan leaves some partitions alone, unless the goal depends on them. Somebody has just
// chosen their places, and evenness is no reason to overrule that.
func withPinned(c *plan.Cluster, pinned map[ident.TopicPartition]bool, g plan.Goal) *plan.Cluster {
	result := &plan.Cluster{Brokers: c.Brokers, Topics: slices.Clone(c.Topics)}
	cloned := map[string]bool{}
	for name := range pinned {
		topic := findTopic(result, name.Topic)
		if topic == nil || int(name.Partition) >= len(topic.Partitions) {
			continue
		}
		if dependsOn(g, name.Topic, replicasOf(&topic.Partitions[name.Partition])) {
			continue
		}
		if !cloned[name.Topic] {
			topic.Partitions = slices.Clone(topic.Partitions)
			cloned[name.Topic] = true
		}
		topic.Partitions[name.Partition].Moving = true
	}
	return result
}

// electionsDue returns the partitions that lack their preferred leader, among those that the goal is about or that were moved. ready
// are those whose preferred leader is in sync.
func electionsDue(c *plan.Cluster, g plan.Goal, moved map[ident.TopicPartition][]int32) (ready, waiting []ident.TopicPartition) {
	for _, topic := range c.Topics {
		covered := coversTopic(g, topic.Name)
		for i, p := range topic.Partitions {
			if p.Moving || len(p.Replicas) == 0 || p.Replicas[0].Broker == p.Leader {
				continue
			}
			name := ident.TopicPartition{Topic: topic.Name, Partition: int32(i)}
			preferred := p.Replicas[0]
			wanted := moved[name] != nil || covered && (g.Even || slices.Contains(g.Fill, preferred.Broker))
			switch {
			case !wanted || slices.Contains(g.Empty, preferred.Broker):
			case topic.Differences.Between(p.Leader, preferred.Broker) != nil:
			case preferred.InSync && p.Leader >= 0:
				ready = append(ready, name)
			default:
				waiting = append(waiting, name)
			}
		}
	}
	return ready, waiting
}
