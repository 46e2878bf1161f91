package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// SyncGroup: versions 0-5. Version 3 adds static members (KIP-345), and version 5 adds the protocol
// type and name (KIP-559).
//
// The response waits until the group leader's assignment is written.
func (b *Broker) syncGroup(_ context.Context, r *server.Request) {
	b.groups.SyncGroup(groupCaller(r), r.Park().(*kmsg.SyncGroupRequest), func(resp *kmsg.SyncGroupResponse) { r.Reply(resp) })
}
