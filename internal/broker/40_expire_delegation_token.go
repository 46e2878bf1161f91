package broker

import (
	"context"

	"gregor/internal/controller"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ExpireDelegationToken: versions 0-2 (KIP-48). The controller checks that the client may expire
// the token.
func (n *node) expireDelegationToken(ctx context.Context, r *server.Request) {
	if !r.Conn.MayGetTokens() {
		r.Reply(controller.Refusal(r.Body, kerr.DelegationTokenRequestNotAllowed))
		return
	}
	n.forward(ctx, r)
}
