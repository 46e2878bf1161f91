package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
)

// ConsumerGroupHeartbeat: versions 0-1 (KIP-848; regular expressions and KIP-1082 member ids of the client's choice in 1).
func (b *Broker) consumerGroupHeartbeat(_ context.Context, r *server.Request) {
	if req := r.Body.(*kmsg.ConsumerGroupHeartbeatRequest); r.Version == 0 && req.MemberEpoch == 0 && req.MemberID == "" {
		req.MemberID = metadata.NewUUID().String()
	}
	b.askGroup(r, group.Consumer)
}
