package broker

import (
	"context"

	"gregor/internal/controller"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
)

// RenewDelegationToken: versions 0-2 (KIP-48). The controller checks that the client may renew the
// token.
func (n *node) renewDelegationToken(ctx context.Context, r *server.Request) {
	if !r.Conn.MayGetTokens() {
		r.Reply(controller.Refusal(r.Body, kerr.DelegationTokenRequestNotAllowed))
		return
	}
	n.forward(ctx, r)
}
