package run

import (
	"fmt"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/protocol/ident"
)

// Warnings describes the effects that clients will notice while a plan executes, and the settings
// that could not be checked. Execute also passes these warnings to Options.Say.
func Warnings(c *plan.Cluster, p *plan.Plan) []string {
	return append(minISRWarnings(c, p), uncomparedWarnings(c, p)...)
}

// minISRWarnings warns about partitions that will refuse writes while they move.
//
// A partition with fewer replicas than min.insync.replicas accepts acks=all only if all its
// replicas are in sync. A move adds a replica that is not in sync, so writes fail until that
// replica has caught up.
//
// Lowering min.insync.replicas during the move would avoid the failures. The balancer leaves that
// to the operator, because the setting would stay low if the balancer crashed.
func minISRWarnings(c *plan.Cluster, p *plan.Plan) []string {
	var affected []ident.TopicPartition
	var first plan.Move
	for _, m := range p.Moves {
		topic := c.Topic(m.Topic)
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
