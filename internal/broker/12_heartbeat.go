package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Heartbeat: versions 0-4 (KIP-345 static members in 3).
func (b *Broker) heartbeat(_ context.Context, r *server.Request) {
	b.groups.Heartbeat(groupCaller(r), r.Body.(*kmsg.HeartbeatRequest), func(resp *kmsg.HeartbeatResponse) { r.Reply(resp) })
}
