package broker

import (
	"context"

	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
)

// StreamsGroupTopologyDescriptionUpdate: version 0 (KIP-1331).
func (b *Broker) updateTopologyDescription(_ context.Context, r *server.Request) {
	b.askGroup(r, group.Streams)
}
