package membership

import (
	"cmp"

	"gregor/internal/auth/login"
	"gregor/internal/auth/sasl"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unauthenticatedConn is the login state of a connection to the temporary server that answers while
// the node starts. On a SASL listener, the client must log in before it may ask for the node's
// identity.
type unauthenticatedConn struct {
	rules     *login.Listener // nil if the listener has no SASL
	mechanism string
	exchange  sasl.Server
	user      string // "" until the client has logged in
	refused   bool
	certified string // the principal of the client's certificate, or ""
	isDoctor  bool
	report    func(mechanism, user string, err error) // records the result of a login
}

func (c *unauthenticatedConn) mayAsk() bool { return c.rules == nil || c.user != "" }

// principal returns the client's principal. It is valid only if mayAsk returns true.
func (c *unauthenticatedConn) principal() string {
	if c.user != "" {
		return "User:" + c.user
	}
	return cmp.Or(c.certified, "User:ANONYMOUS")
}

// logIn answers SaslHandshake and SaslAuthenticate. It returns nil for other requests, and for
// every request after a failed login.
func (c *unauthenticatedConn) logIn(h wire.RequestHeader, body []byte) kmsg.Response {
	if c.rules == nil || c.refused {
		return nil
	}
	switch key := kmsg.Key(h.Key); {
	case key == kmsg.SASLHandshake && h.Version == 1:
		req := kmsg.NewPtrSASLHandshakeRequest()
		req.Version = h.Version
		if req.ReadFrom(body) != nil {
			return nil
		}
		resp := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
		resp.SupportedMechanisms = c.rules.Mechanisms()
		if !c.rules.Has(req.Mechanism) {
			c.report(req.Mechanism, "", kerr.UnsupportedSaslMechanism)
			c.refused, resp.ErrorCode = true, kerr.UnsupportedSaslMechanism.Code
			return resp
		}
		c.mechanism, c.exchange = req.Mechanism, c.rules.Begin(req.Mechanism)
		return resp
	case key == kmsg.SASLAuthenticate && h.Version >= 0 && h.Version <= 2 && c.exchange != nil:
		req := kmsg.NewPtrSASLAuthenticateRequest()
		req.Version = h.Version
		if req.IsFlexible() {
			var err error
			if body, err = wire.SkipTags(body); err != nil {
				return nil
			}
		}
		if req.ReadFrom(body) != nil {
			return nil
		}
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		// OAUTHBEARER detects an invalid token in one step, but refuses the login only in the next
		// step. Do not report the same failure twice.
		reported := c.exchange.Terms().Problem != nil
		answer, user, err := c.exchange.Next(req.SASLAuthBytes)
		if problem := cmp.Or(c.exchange.Terms().Problem, err); problem != nil && !reported {
			c.report(c.mechanism, c.exchange.Claimed(), problem)
		}
		if err != nil {
			c.refused, resp.ErrorCode, resp.ErrorMessage = true, kerr.SaslAuthenticationFailed.Code, new(sasl.Explain(err, c.mechanism))
			return resp
		}
		if user != "" {
			c.report(c.mechanism, "User:"+user, nil)
		}
		resp.SASLAuthBytes, c.user = answer, user
		return resp
	}
	return nil
}
