package leave

import (
	"context"
	"slices"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
)

// checkCopies returns a refusal if a leaving node has a replica of a leaderless partition, which
// cannot be copied. That node's disk may hold the only complete copy, and only the operator may
// decide to abandon it.
func checkCopies(ctx context.Context, client run.Client, c *plan.Cluster, nodes []int32) error {
	var leaderless []ident.TopicPartition
	replicas := map[ident.TopicPartition][]int32{}
	moving := false
	for _, t := range c.Topics {
		for number, p := range t.Partitions {
			if p.Leader != plan.Unknown {
				continue
			}
			n := ident.TopicPartition{Topic: t.Name, Partition: int32(number)}
			leaderless = append(leaderless, n)
			moving = moving || p.Moving
			replicas[n] = p.Brokers()
		}
	}
	// p.Brokers omits the replicas that a running reassignment is removing, so get those from the
	// reassignments.
	if moving {
		moves, err := run.Running(ctx, client)
		if err != nil {
			return err
		}
		for _, m := range moves {
			n := ident.TopicPartition{Topic: m.Topic, Partition: m.Partition}
			replicas[n] = append(replicas[n], m.From...)
		}
	}
	leaves := func(id int32) bool { return slices.Contains(nodes, id) }
	leaderless = slices.DeleteFunc(leaderless, func(n ident.TopicPartition) bool { return !slices.ContainsFunc(replicas[n], leaves) })
	if len(leaderless) == 0 {
		return nil
	}
	first := leaderless[0]
	broker := replicas[first][slices.IndexFunc(replicas[first], leaves)]
	return refuse(
		"%s cannot be copied for lack of a leader, such as %s. Broker %d may have the only complete copy, so start it with its disks if you can. "+
			"If they are lost for good, gregor recover --bootstrap-server HOST:PORT shows what can be saved.",
		words.Count(len(leaderless), "partition"), first, broker)
}

// checkReassignments returns a refusal if another tool's reassignment adds a replica to a leaving
// node that is down. That reassignment cannot complete, and the run would wait for it forever.
func checkReassignments(ctx context.Context, client run.Client, c *plan.Cluster, nodes []int32) error {
	isLost := func(id int32) bool {
		b := c.Broker(id)
		return b != nil && b.Down && slices.Contains(nodes, id)
	}
	if !slices.ContainsFunc(nodes, isLost) {
		return nil
	}
	moves, err := run.Running(ctx, client)
	if err != nil {
		return err
	}
	for _, m := range moves {
		for _, id := range m.To {
			if !m.Ours && !slices.Contains(m.From, id) && isLost(id) {
				return refuse("Somebody else's reassignment of %s-%d cannot end, because it adds a replica to broker %d, which is down. "+
					"Cancel it first: kafka-reassign-partitions has --list and --cancel.", m.Topic, m.Partition, id)
			}
		}
	}
	return nil
}
