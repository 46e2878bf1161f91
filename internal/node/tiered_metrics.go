package node

import "gregor/internal/node/monitoring/collect"

// tieredStats returns the statistics of tiered storage, or nil if it is off or has not started yet.
func (n *Node) tieredStats() *collect.TieredStats {
	p := n.tiering.running()
	if p == nil {
		return nil
	}
	stats := &collect.TieredStats{Tasks: p.tasks.Stats(), Reader: p.reader.Stats(), Feed: p.feed.Stats()}
	stats.ExpiredFetches, stats.ExpiredSearches = n.broker.server.RemoteExpired()
	return stats
}
