package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// BrokerHeartbeat: versions 0-2, on controller listeners (KIP-631, KIP-858 offline directories,
// KIP-1066 cordoned directories). After a successful heartbeat, brokerWatch watches the connection
// to detect a crash of the broker.
func (p *controlPlane) brokerHeartbeat(ctx context.Context, r *server.Request) {
	id := r.Body.(*kmsg.BrokerHeartbeatRequest).BrokerID
	p.controller.Do(context.WithoutCancel(ctx), callerOf(r), r.Body, func(resp kmsg.Response) {
		if a := resp.(*kmsg.BrokerHeartbeatResponse); a.ErrorCode == 0 {
			p.watch.noteConnection(r.Conn, id)
		}
		r.Reply(resp)
	})
}
