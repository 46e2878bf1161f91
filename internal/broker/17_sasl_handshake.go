package broker

import (
	"context"
	"errors"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// SaslHandshake: versions 0-1 (KIP-43). After a handshake of version 0, the client sends raw SASL
// tokens instead of SaslAuthenticate requests.
func (n *node) saslHandshake(_ context.Context, r *server.Request) {
	mechanism := r.Body.(*kmsg.SASLHandshakeRequest).Mechanism
	resp := kmsg.NewPtrSASLHandshakeResponse()
	var err error
	resp.SupportedMechanisms, err = r.Conn.BeginLogin(mechanism, r.Version == 0)
	switch {
	case err == nil:
		r.Reply(resp)
	case errors.Is(err, server.ErrMechanism):
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		r.ReplyRefused(resp)
	default:
		if r.Conn.Mechanism() == "" {
			r.Conn.Warn(
				"a client wants to authenticate, but this listener does not support it; set security.protocol=PLAINTEXT in the client",
				"mechanism", mechanism)
		}
		resp.ErrorCode = kerr.IllegalSaslState.Code
		r.Reply(resp)
	}
}
