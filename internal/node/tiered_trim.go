package node

import (
	"context"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/feed"
)

func (n *Node) trimOptions(p *tieredParts) feed.TrimOptions {
	return feed.TrimOptions{
		// Delete old records of __remote_log_metadata only if no broker runs Apache Kafka. Such a
		// broker could miss the record of a segment's deletion, and assume that the segment still
		// exists.
		//
		// gregor's brokers add themselves to a list in the remote store, and Kafka's do not. So
		// require that the list has all brokers.
		Allow: func(ctx context.Context) (catalog.Token, bool) {
			claim, err := p.guard.Current(ctx)
			return claim.Token, err == nil && claim.HasAllBrokersOf(n.Image())
		},
		RaiseStart: func(partition int32, offset int64, leaderEpoch int32) error {
			replica, err := n.broker.replicas.Partition(ident.RemoteLogTopic, partition)
			if err != nil {
				return err
			}
			return replica.RaiseStart(offset, leaderEpoch)
		},
	}
}
