package node

import "gregor/internal/node/monitoring/collect"

// tieredStats returns the figures of tiered storage; nil without it, and before its start.
func (n *Node) tieredStats() *collect.TieredStats {
	p := n.tiering.running()
	if p == nil {
		return nil
	}
	stats := &collect.TieredStats{Tasks: p.tasks.Stats(), Reader: p.reader.Stats(), Feed: p.feed.Stats()}
	stats.ExpiredFetches, stats.ExpiredSearches = n.broker.server.RemoteExpired()
	return stats
}
