package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SyncGroup: versions 0-5 (KIP-345 static members in 3, KIP-559 protocol type and name in 5).
//
// The response waits until the leader's assignment is written.
func (b *Broker) syncGroup(_ context.Context, r *server.Request) {
	b.groups.SyncGroup(groupCaller(r), r.Park().(*kmsg.SyncGroupRequest), func(resp *kmsg.SyncGroupResponse) { r.Reply(resp) })
}
