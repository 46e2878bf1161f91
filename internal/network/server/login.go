package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/clock"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Login is the SASL configuration of a listener.
type Login interface {
	// Mechanisms returns the enabled SASL mechanisms.
	Mechanisms() []string
	// Begin starts a login with one of the enabled mechanisms.
	Begin(mechanism string) sasl.Server
	// Session returns how long a client may stay connected without re-authenticating, or 0 for no
	// limit.
	Session(mechanism string) time.Duration
	// MaxRequestBytes returns the size limit for requests from a client that has not logged in yet.
	MaxRequestBytes() int
}

var (
	// ErrNoLogin is returned for a SaslHandshake or SaslAuthenticate that the connection does not
	// expect in its current state.
	ErrNoLogin = errors.New("no login is expected on this connection now")
	// ErrMechanism is returned for a SASL mechanism that is not enabled on the listener.
	ErrMechanism = errors.New("SASL mechanism not enabled")

	errNotLoggedIn = errors.New("the client must log in before it sends this request")
	errExpired     = errors.New("the client did not log in again in time (connections.max.reauth.ms)")
	errSlowLogin   = fmt.Errorf("the client did not log in within %v", handshakeTimeout)
	errLoginFailed = errors.New("login failed")
)

// minReauthInterval is the shortest time between two logins of one connection, as in Kafka.
const minReauthInterval = time.Second

// loginState is the progress of a connection's SASL login. Only the goroutine that reads the
// connection's requests uses it.
type loginState struct {
	rules     Login
	mechanism string
	exchange  sasl.Server // nil: no login is going on
	// raw is set if the client sends bare SASL tokens instead of SaslAuthenticate requests, as it
	// does after SaslHandshake version 0.
	raw     bool
	began   time.Time   // start of the current or latest login
	done    bool        // a login has succeeded
	token   bool        // the client logged in with a delegation token
	timeout *time.Timer // closes the connection unless the first login ends in time
	expires time.Time   // when the session expires; zero means never
}

// admit returns an error if the client may not send this request at this stage of its SASL login
// (KIP-43, KIP-368). The allowed requests are:
//   - before the first login: ApiVersions and SaslHandshake
//   - during a login: SaslAuthenticate
//   - after the session has expired: SaslHandshake
func (l *loginState) admit(key int16) error {
	switch {
	case l.exchange != nil:
		if kmsg.Key(key) != kmsg.SASLAuthenticate {
			return errNotLoggedIn
		}
	case !l.done:
		if kmsg.Key(key) != kmsg.SASLHandshake && key != wire.ApiVersionsKey {
			return errNotLoggedIn
		}
	case !l.expires.IsZero() && time.Now().After(l.expires) && kmsg.Key(key) != kmsg.SASLHandshake:
		return errExpired
	}
	return nil
}

// BeginLogin starts a first login or a re-authentication, and returns the enabled mechanisms. If
// raw is set, the client will send bare SASL tokens instead of requests. Only the SaslHandshake
// handler may call BeginLogin, and only before the handler returns.
func (c *Conn) BeginLogin(mechanism string, raw bool) (mechanisms []string, err error) {
	l := c.login
	now := time.Now()
	if l == nil || l.exchange != nil || l.done && now.Sub(l.began) < minReauthInterval {
		return nil, ErrNoLogin
	}
	// Get the listener's current SASL settings, because a password may have changed since the last
	// login.
	if rules := c.server.login(c.listener); rules != nil {
		l.rules = rules
	}
	mechanisms = l.rules.Mechanisms()
	if !slices.Contains(mechanisms, mechanism) {
		c.loginFailed(LoginResult{Mechanism: mechanism, Again: l.done, Err: ErrMechanism})
		return mechanisms, ErrMechanism
	}
	if !l.done {
		l.mechanism = mechanism
	} else if mechanism != l.mechanism {
		err = fmt.Errorf("%w: the connection has logged in with %s, and must use the same mechanism again", ErrMechanism, l.mechanism)
		c.loginFailed(LoginResult{Mechanism: mechanism, Again: true, Err: err})
		return mechanisms, err
	}
	l.exchange, l.raw, l.began = l.rules.Begin(mechanism), raw, now
	return mechanisms, nil
}

// ContinueLogin processes one SASL message from the client, and returns the answer. Once the login
// is complete, it also returns the time until the client must re-authenticate, or 0 for no limit.
//
// Only the SaslAuthenticate handler may call ContinueLogin, and only before the handler returns. If
// ContinueLogin fails, the handler must call [Request.ReplyRefused].
func (c *Conn) ContinueLogin(message []byte) (answer []byte, session time.Duration, err error) {
	l := c.login
	if l == nil || l.exchange == nil {
		return nil, 0, ErrNoLogin
	}
	answer, user, err := l.exchange.Next(message)
	user = ident.Text(user)
	// Re-authentication must not change the principal (KIP-368). Requests that are still pending
	// were authorized for the first user.
	if err == nil && user != "" && l.done && "User:"+user != c.principal {
		err = fmt.Errorf("%w: the connection belongs to %s, and cannot change to User:%s", sasl.ErrRefused, c.principal, user)
	}
	problem := l.exchange.Terms().Problem
	if err != nil && problem == nil {
		problem = err
	}
	// Some SASL mechanisms fail in two steps. They first set Terms.Problem and send an error
	// challenge, and then return an error for the client's next message. Report the failed login
	// only at the first step.
	if problem != nil && (err == nil || l.exchange.Terms().Problem == nil) {
		c.loginFailed(LoginResult{Mechanism: l.mechanism, Claimed: l.exchange.Claimed(), Again: l.done, Err: problem})
	}
	if err != nil {
		return nil, 0, err
	}
	if user == "" {
		return answer, 0, nil
	}
	// Set the principal only at the first login. It never changes afterwards, so other goroutines
	// can read it without a lock.
	if !l.done {
		c.principal = "User:" + user
		l.timeout.Stop()
	}
	terms := l.exchange.Terms()
	c.loginSucceeded(LoginResult{Mechanism: l.mechanism, Claimed: l.exchange.Claimed(), Again: l.done}, terms.Token)
	l.done, l.exchange, l.raw, l.token, l.expires = true, nil, false, terms.Token, time.Time{}
	session = l.rules.Session(l.mechanism)
	if terms.ExpiresMs > 0 { // a client may stay no longer than its credential is valid
		left := max(time.Until(time.UnixMilli(terms.ExpiresMs)), time.Millisecond)
		if session == 0 || left < session {
			session = left
		}
	}
	if session > 0 {
		l.expires = time.Now().Add(session)
	}
	return answer, session, nil
}

// MayGetTokens reports whether the client may ask for delegation tokens. Anonymous clients may not,
// and neither may clients that have logged in with a delegation token.
func (c *Conn) MayGetTokens() bool {
	if c.login != nil {
		return !c.login.token
	}
	return c.principal != Anonymous
}

// Mechanism returns the SASL mechanism of the connection, or "" if it does not use SASL.
func (c *Conn) Mechanism() string {
	if c.login == nil {
		return ""
	}
	return c.login.mechanism
}

// ReplyRefused sends the response to a failed login, and then closes the connection. It first
// sleeps for connection.failed.authentication.delay.ms, to slow down password guessing. It must be
// called on the handler's goroutine.
func (r *Request) ReplyRefused(resp kmsg.Response) {
	r.Conn.refuseLogin()
	r.Reply(resp)
}

// refuseLogin counts a failed login, sleeps for connection.failed.authentication.delay.ms, and
// marks the connection to be closed when the current handler returns.
func (c *Conn) refuseLogin() {
	c.server.stats.FailedLogins.Add(1)
	clock.Sleep(c.ctx, c.server.limits.Load().failedLoginDelay)
	c.refused = true
}

// loginMessage handles a bare SASL token, which has no request header, and answers with a bare
// token.
func (c *Conn) loginMessage(frame *wire.Frame) error {
	r := &Request{Conn: c, frame: *frame, slot: c.replies.add(false)}
	answer, _, err := c.ContinueLogin(slices.Clone(r.frame.Bytes))
	if err != nil {
		c.refuseLogin()
		r.Drop()
		return errLoginFailed
	}
	buf := binary.BigEndian.AppendUint32(c.server.pool.Get(1 << 10)[:0], uint32(len(answer)))
	buf = append(buf, answer...)
	r.finish(outgoing{buf: buf, head: buf})
	return nil
}

// nextFrame reads the next request frame. Until the client has logged in,
// sasl.server.max.receive.size also limits the frame's size.
func (c *Conn) nextFrame(frames *wire.FrameReader, frame *wire.Frame, limit int) error {
	if !c.mustLogIn() {
		return frames.Next(frame, limit)
	}
	err := frames.Next(frame, min(limit, c.login.rules.MaxRequestBytes()))
	if size, ok := errors.AsType[*wire.FrameSizeError](err); ok {
		return &loginSizeError{size}
	}
	return err
}

// loginSizeError reports a request that is too large for a client that has not logged in.
type loginSizeError struct{ *wire.FrameSizeError }

func (e *loginSizeError) Error() string {
	return fmt.Sprintf("%v: %d bytes, but a client that has not logged in may send %d (sasl.server.max.receive.size)",
		wire.ErrFrameSize, e.Size, e.Limit)
}

func (e *loginSizeError) Unwrap() error { return e.FrameSizeError }
