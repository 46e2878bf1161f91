package broker

import (
	"context"

	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ConsumerGroupHeartbeat: versions 0-1 (KIP-848). Version 1 adds subscriptions by regular
// expression, and lets the client choose its member id (KIP-1082).
func (b *Broker) consumerGroupHeartbeat(_ context.Context, r *server.Request) {
	if req := r.Body.(*kmsg.ConsumerGroupHeartbeatRequest); r.Version == 0 && req.MemberEpoch == 0 && req.MemberID == "" {
		req.MemberID = ident.NewUUID().String()
	}
	b.askGroup(r, group.Consumer)
}
