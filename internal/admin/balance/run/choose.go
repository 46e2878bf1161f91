package run

import (
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

// pick splits queue into the replica moves to start now and the rest, preserving their order. The
// parallel argument limits how many moves copy data at a time, not counting stuck moves. pick also
// limits the moves per receiving broker. Each broker has its own throttle, so spreading the moves
// over several brokers gives more bandwidth.
func pick(queue, running []*move, parallel int, up map[int32]bool) (next, rest []*move) {
	perBroker := max(parallel/2, 5)
	room := min(movesPerSlot*parallel, MaxParallel)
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
		// Stop at the concurrency limit. Moves that copy no data do not count towards it, but
		// looking for them would mean scanning a long queue on every poll.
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

// joinQueue returns the skipped moves, followed by queue[index:].
func joinQueue(skipped, queue []*move, index int) []*move {
	if len(skipped) == 0 {
		return queue[index:]
	}
	return append(skipped, queue[index:]...)
}

// differences compares two snapshots of a cluster. The moved argument holds the reassignments that
// this run has made between them. It returns:
//
//   - the partitions that somebody else has reassigned;
//   - whether anything has changed, apart from this run's moves and the partition sizes.
func differences(before, after *plan.Cluster, moved map[ident.TopicPartition][]int32) (reassigned []ident.TopicPartition, changed bool) {
	sameDir := func(a, b plan.Dir) bool {
		return a.Path == b.Path && a.Cordoned == b.Cordoned && a.Offline == b.Offline
	}
	sameBroker := func(a, b plan.Broker) bool {
		return a.ID == b.ID && a.Down == b.Down && slices.EqualFunc(a.Dirs, b.Dirs, sameDir)
	}
	changed = !slices.EqualFunc(before.Brokers, after.Brokers, sameBroker) || len(before.Topics) != len(after.Topics)
	for _, topic := range after.Topics {
		old := before.Topic(topic.Name)
		if old == nil || old.ID != topic.ID {
			changed = true
			continue
		}
		changed = changed || len(old.Partitions) != len(topic.Partitions)
		for i := range min(len(old.Partitions), len(topic.Partitions)) {
			name := ident.TopicPartition{Topic: topic.Name, Partition: int32(i)}
			expected, ours := moved[name]
			if !ours {
				expected = old.Partitions[i].Brokers()
			}
			if !sameBrokers(topic.Partitions[i].Brokers(), expected) {
				reassigned = append(reassigned, name)
			}
			// The last plan skipped the partitions that were already being reassigned, so a new
			// plan may achieve more.
			changed = changed || old.Partitions[i].Moving
		}
	}
	return reassigned, changed || len(reassigned) > 0
}

// demandedPart returns only the mandatory part of a goal. It drops the best-effort aims: balancing
// the whole cluster, relieving nearly full disks, and giving specific brokers their share of
// replicas.
func demandedPart(g plan.Goal) plan.Goal {
	g.Even = false
	g.Relieve = false
	g.Fill = nil
	return g
}

// asksForMoves reports whether a goal can lead to any moves.
func asksForMoves(g plan.Goal) bool {
	return g.Even || g.Relieve || g.ReplicationFactor > 0 || len(g.Fill)+len(g.Empty)+len(g.EmptyDirs) > 0
}

// forExistingTopics removes deleted topics from g.Topics. If none remain it returns the zero goal,
// because an empty list would select all topics.
func forExistingTopics(g plan.Goal, c *plan.Cluster) plan.Goal {
	if len(g.Topics) == 0 {
		return g
	}
	g.Topics = slices.DeleteFunc(slices.Clone(g.Topics), func(name string) bool { return c.Topic(name) == nil })
	if len(g.Topics) == 0 {
		return plan.Goal{}
	}
	return g
}

func coversTopic(g plan.Goal, topic string) bool {
	return len(g.Topics) == 0 || slices.Contains(g.Topics, topic)
}

// dependsOn reports whether g may force a partition to move, given the partition's topic and
// brokers. It may if g applies to the topic, and changes the replication factor or empties one of
// these brokers or their log directories.
func dependsOn(g plan.Goal, topic string, brokers []int32) bool {
	hasDir := slices.ContainsFunc(g.EmptyDirs, func(d plan.DirName) bool { return slices.Contains(brokers, d.Broker) })
	return coversTopic(g, topic) && (g.ReplicationFactor > 0 || overlap(g.Empty, brokers) || hasDir)
}

// withPinned returns a copy of c in which the planner will leave the pinned partitions alone,
// because they are marked as moving. A partition is pinned when another user has just reassigned
// it. It is not marked if g may require it to move, for example off a broker that must be emptied.
func withPinned(c *plan.Cluster, pinned map[ident.TopicPartition]bool, g plan.Goal) *plan.Cluster {
	result := &plan.Cluster{Brokers: c.Brokers, Topics: slices.Clone(c.Topics)}
	cloned := map[string]bool{}
	for name := range pinned {
		topic := result.Topic(name.Topic)
		if topic == nil || int(name.Partition) >= len(topic.Partitions) {
			continue
		}
		if dependsOn(g, name.Topic, topic.Partitions[name.Partition].Brokers()) {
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

// electionsDue returns the partitions that need a preferred leader election. It considers only
// partitions that are covered by g or listed in moved. The first result has those with a leader and
// an in-sync preferred replica. The second has the rest.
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
