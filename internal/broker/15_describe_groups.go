package broker

import (
	"context"

	"gregor/internal/broker/authorize"
	"gregor/internal/broker/response"
	"gregor/internal/controller"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeGroups: versions 0-6. Version 3 adds authorized operations (KIP-430), and version 4 adds
// instance ids (KIP-345). Version 6 returns an error instead of the state Dead (KIP-1043).
//
// If a group is named twice, the response contains it once, because it may be large. Kafka answers
// twice.
func (b *Broker) describeGroups(_ context.Context, r *server.Request) {
	req, c := r.Body.(*kmsg.DescribeGroupsRequest), b.caller(r)
	b.groups.DescribeGroups(groupCaller(r), req, outsideLoopIfLarge(b, r, func(resp *kmsg.DescribeGroupsResponse) {
		for i := range resp.Groups {
			if text := resp.Groups[i].ErrorMessage; text != nil {
				// The message quotes the group id, which may be very long.
				resp.Groups[i].ErrorMessage = new(controller.ClipText(*text))
			}
			resp.Groups[i].AuthorizedOperations = response.NotRequested
			if req.IncludeAuthorizedOperations && resp.Groups[i].ErrorCode == 0 {
				resp.Groups[i].AuthorizedOperations = c.Operations(authorize.GroupOperations, groups, resp.Groups[i].Group)
			}
		}
		r.Reply(resp)
	}))
}
