package broker

import (
	"context"
	"errors"

	"gregor/internal/auth/sasl"
	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SaslAuthenticate: versions 0-2 (KIP-152, KIP-368). If no SaslHandshake precedes the request, it
// is refused with the same message as in Kafka.
func (n *node) saslAuthenticate(_ context.Context, r *server.Request) {
	resp := kmsg.NewPtrSASLAuthenticateResponse()
	answer, session, err := r.Conn.ContinueLogin(r.Body.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes)
	switch {
	case err == nil:
		resp.SASLAuthBytes, resp.SessionLifetimeMillis = answer, session.Milliseconds()
		r.Reply(resp)
	case errors.Is(err, server.ErrNoLogin):
		resp.ErrorCode = kerr.IllegalSaslState.Code
		resp.ErrorMessage = new("SaslAuthenticate request received after successful authentication")
		r.Reply(resp)
	default:
		resp.ErrorCode = kerr.SaslAuthenticationFailed.Code
		resp.ErrorMessage = new(sasl.Explain(err, r.Conn.Mechanism()))
		r.ReplyRefused(resp)
	}
}
