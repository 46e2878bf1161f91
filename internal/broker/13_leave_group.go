package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// LeaveGroup: versions 0-5. From version 3, a request can name several members, and can identify
// static members by their instance id (KIP-345). Version 5 adds a reason (KIP-800).
func (b *Broker) leaveGroup(_ context.Context, r *server.Request) {
	b.groups.LeaveGroup(groupCaller(r), r.Body.(*kmsg.LeaveGroupRequest), func(resp *kmsg.LeaveGroupResponse) { r.Reply(resp) })
}
