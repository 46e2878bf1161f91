package node

import (
	"context"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/feed"
)

func (n *Node) trimOptions(p *tieredParts) feed.TrimOptions {
	return feed.TrimOptions{
		// Delete old records of __remote_log_metadata only if no broker runs an older release. Such
		// a broker could miss the record of a segment's deletion, and assume that the segment still
		// exists. Older releases never register as writers of the remote store, so require that all
		// brokers have registered.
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
