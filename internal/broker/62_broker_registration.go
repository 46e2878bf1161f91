package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// BrokerRegistration: versions 0-4, on controller listeners (KIP-631, KIP-858 log directories,
// KIP-866, KIP-1022). After a successful registration, brokerWatch watches the connection to detect
// a crash of the broker.
func (p *controlPlane) brokerRegistration(ctx context.Context, r *server.Request) {
	id := r.Body.(*kmsg.BrokerRegistrationRequest).BrokerID
	from := callerOf(r)
	from.IDInUse = p.watch.hasOtherProcess(r.Conn, id)
	p.controller.Do(context.WithoutCancel(ctx), from, r.Body, func(resp kmsg.Response) {
		if a := resp.(*kmsg.BrokerRegistrationResponse); a.ErrorCode == 0 {
			p.watch.noteConnection(r.Conn, id)
		}
		r.Reply(resp)
	})
}
