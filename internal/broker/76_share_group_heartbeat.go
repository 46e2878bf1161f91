package broker

import (
	"context"

	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
)

// ShareGroupHeartbeat: version 1 (KIP-932).
func (b *Broker) shareGroupHeartbeat(_ context.Context, r *server.Request) {
	b.askGroup(r, group.Share)
}
