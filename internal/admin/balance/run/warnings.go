package run

import (
	"fmt"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

// Warnings returns sentences about what clients will notice while a plan is carried out, and about what could not be checked. Execute
// says them too.
func Warnings(c *plan.Cluster, p *plan.Plan) []string {
	return append(minISRWarnings(c, p), uncomparedWarnings(c, p)...)
}

// minISRWarnings is about the partitions that refuse writes while they move.
//
// A partition with fewer replicas than min.insync.replicas accepts acks=all when all of them are in sync. A new replica counts from
// the start of its move, so until it has caught up the partition has too few. Only a lower min.insync.replicas avoids that. A run
// does not lower it: after a crash the topic would stay less protected than its owner thinks.
func minISRWarnings(c *plan.Cluster, p *plan.Plan) []string {
	var affected []ident.TopicPartition
	var first plan.Move
	for _, m := range p.Moves {
		topic := findTopic(c, m.Topic)
		if topic == nil || len(m.From) >= topic.MinISR || containsAll(brokersOf(m.From), brokersOf(m.To)) {
			continue
		}
		if affected == nil {
			first = m
		}
		affected = append(affected, ident.TopicPartition{Topic: m.Topic, Partition: m.Partition})
	}
	if affected == nil {
		return nil
	}
	return []string{fmt.Sprintf("Writes with acks=all to %s get NOT_ENOUGH_REPLICAS while the partition is copied, because it has fewer "+
		"replicas than min.insync.replicas. To avoid that, set min.insync.replicas=%d for topic %s until the moves are done.",
		someOf(affected), len(first.From), first.Topic)}
}
