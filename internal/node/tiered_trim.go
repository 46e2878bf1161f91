package node

import (
	"context"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/feed"
)

func (n *Node) trimOptions(p *tieredParts) feed.TrimOptions {
	return feed.TrimOptions{
		// Trim only if all brokers are registered as writers of the store, which older releases
		// never are. An older release that missed a trimmed deletion record would assume that the
		// segment still exists.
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
