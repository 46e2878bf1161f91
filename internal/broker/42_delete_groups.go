package broker

import (
	"context"

	"gregor/internal/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteGroups: versions 0-3 (KIP-229, KIP-1331 error messages in 3).
func (b *Broker) deleteGroups(_ context.Context, r *server.Request) {
	b.groups.DeleteGroups(groupCaller(r), r.Body.(*kmsg.DeleteGroupsRequest), func(resp *kmsg.DeleteGroupsResponse) { r.Reply(resp) })
}
