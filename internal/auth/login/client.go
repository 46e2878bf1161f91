package login

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/oauth"
	"gregor/internal/auth/sasl"
	"gregor/internal/auth/tls"
	"gregor/internal/base/clock"
	"gregor/internal/base/neterr"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrLogin is returned if the server refuses the login.
var ErrLogin = errors.New("login failed")

// Client logs this node in to other nodes, or to the brokers of another cluster.
type Client struct {
	mechanism   string
	credentials sasl.Credentials
	tokens      *oauth.Source       // set for OAUTHBEARER
	tickets     *kerberos.Initiator // set for GSSAPI
	// anyVersion is set if the server may be an old release of Apache Kafka or another product,
	// which lacks the latest version of SaslAuthenticate.
	anyVersion bool
}

// ClientOf returns a Client for the properties of a Kafka client. See package clientconfig for what
// the caller must do with them first.
func ClientOf(props map[string]string) (*Client, error) {
	c := &Client{mechanism: clientconfig.Mechanism(props), anyVersion: true}
	var err error
	switch c.mechanism {
	case sasl.OAuthBearer:
		c.tokens, err = clientconfig.TokenSource(props)
	case sasl.GSSAPI:
		c.tickets, err = clientconfig.Initiator(props)
	case sasl.Plain, sasl.ScramSHA256, sasl.ScramSHA512:
		c.credentials, err = clientconfig.Credentials(props)
	default:
		err = fmt.Errorf("sasl.mechanism is %q, which is not supported; use %s", c.mechanism, strings.Join(sasl.Mechanisms, ", "))
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// NewClient returns a Client for connections to the named listener of other nodes. It takes the
// credentials from the JAAS configuration of this node's listener of that name. mechanism is the
// value of sasl.mechanism.inter.broker.protocol or sasl.mechanism.controller.protocol.
func NewClient(v *config.Values, listener, mechanism string) (*Client, error) {
	if !slices.Contains(sasl.Mechanisms, mechanism) {
		return nil, fmt.Errorf("SASL mechanism %s for connections to listener %s is not supported; use %s",
			mechanism, listener, strings.Join(sasl.Mechanisms, ", "))
	}
	s := settings{v, listener, mechanism}
	found, err := s.modules()
	modules := found.modules
	if mechanism == sasl.OAuthBearer {
		options, err := oauthOptions(modules, err)
		if err != nil {
			return nil, err
		}
		if err := oauth.Settings(s.lookup).CheckAddresses(v.Static()); err != nil {
			return nil, fmt.Errorf("listener %s: %w", listener, err)
		}
		tokens, err := oauth.NewSource(s.lookup, options)
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", listener, err)
		}
		return &Client{mechanism: mechanism, tokens: tokens}, nil
	}
	if err != nil {
		return nil, err
	}
	if mechanism == sasl.GSSAPI {
		tickets, err := kerberos.NewInitiator(s.value, modules)
		if err != nil {
			return nil, fmt.Errorf("listener %s: %w", listener, err)
		}
		return &Client{mechanism: mechanism, tickets: tickets}, nil
	}
	c, err := sasl.CredentialsOf(modules...)
	if err != nil {
		return nil, fmt.Errorf("%ssasl.jaas.config: %w", s.prefix(), err)
	}
	return &Client{mechanism: mechanism, credentials: c}, nil
}

// Keep reuses the cached OAuth token or Kerberos tickets of old, the client that c replaces, if the
// credentials are unchanged. old may be nil.
func (c *Client) Keep(old *Client) {
	if c.tokens != nil && old != nil {
		c.tokens.Keep(old.tokens)
	}
	if c.tickets != nil && old != nil {
		c.tickets.Keep(old.tickets)
	}
}

// begin starts the SASL exchange of the configured mechanism.
func (c *Client) begin(ctx context.Context, host string) (sasl.Client, error) {
	if c.tickets != nil {
		return c.tickets.Begin(host)
	}
	if c.tokens == nil {
		return sasl.NewClient(c.mechanism, c.credentials, rand.Text())
	}
	token, err := c.tokens.Token(ctx)
	if err != nil {
		return nil, err
	}
	return sasl.NewOAuthClient(token, c.tokens.Extensions)
}

// timeout limits a login whose context has no deadline.
const timeout = 30 * time.Second

// Login logs in over a new connection to host. It returns the session lifetime, or 0 if the session
// never expires. The error wraps [ErrLogin] if the server refused. After an error, the caller
// must close the connection.
func (c *Client) Login(ctx context.Context, conn net.Conn, host string) (session time.Duration, err error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(timeout)
	}
	_ = conn.SetDeadline(deadline)
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	r := &requests{conn: conn, format: kmsg.NewRequestFormatter(kmsg.FormatterClientID("login"))}
	session, err = c.firstExchange(ctx, host, func(req kmsg.Request) (kmsg.Response, error) {
		clock.NoteProgress(ctx) // the step before this request has succeeded
		return r.ask(req)
	})
	if !stop() {
		return 0, errors.Join(ctx.Err(), err)
	}
	_ = conn.SetDeadline(time.Time{})
	return session, err
}

// asker sends a request, and waits for its response.
type asker = func(kmsg.Request) (kmsg.Response, error)

// firstExchange logs in on a new connection. If necessary, it first asks for the server's versions.
func (c *Client) firstExchange(ctx context.Context, host string, ask asker) (time.Duration, error) {
	if !c.anyVersion {
		return c.Exchange(ctx, host, ask)
	}
	resp, err := ask(kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return 0, err
	}
	for _, api := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
		if api.ApiKey == kmsg.SASLAuthenticate.Int16() {
			return c.exchange(ctx, host, min(api.MaxVersion, 2), ask)
		}
	}
	return 0, fmt.Errorf("%w: the server lacks the request SaslAuthenticate, which Apache Kafka has from version 1.0 on", ErrLogin)
}

// Exchange renews a session. It is like Login, but leaves the I/O to the caller: ask must send a
// request and wait for its response.
func (c *Client) Exchange(ctx context.Context, host string, ask asker) (session time.Duration, err error) {
	if c.anyVersion {
		return c.exchange(ctx, host, 1, ask) // Each server whose sessions expire has version 1 (KIP-368).
	}
	return c.exchange(ctx, host, 2, ask)
}

// exchange logs in with the given version of SaslAuthenticate.
func (c *Client) exchange(ctx context.Context, host string, version int16, ask asker) (session time.Duration, err error) {
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, c.mechanism
	resp, err := ask(hello)
	if err != nil {
		return 0, err
	}
	if h := resp.(*kmsg.SASLHandshakeResponse); h.ErrorCode == kerr.UnsupportedSaslMechanism.Code {
		return 0, fmt.Errorf("%w: the server does not offer the mechanism %s; it offers %s",
			ErrLogin, c.mechanism, strings.Join(h.SupportedMechanisms, ", "))
	} else if h.ErrorCode == kerr.IllegalSaslState.Code {
		return 0, fmt.Errorf("%w: the server expects no login; its listener may not use SASL: %w", ErrLogin, kerr.IllegalSaslState)
	} else if h.ErrorCode != 0 {
		return 0, fmt.Errorf("%w: %w", ErrLogin, kerr.ErrorForCode(h.ErrorCode))
	}
	exchange, err := c.begin(ctx, host)
	if err != nil {
		return 0, err
	}
	message, done, err := exchange.Next(nil)
	for err == nil && message != nil {
		step := kmsg.NewPtrSASLAuthenticateRequest()
		step.Version, step.SASLAuthBytes = version, message
		if resp, err = ask(step); err != nil {
			return 0, err
		}
		a := resp.(*kmsg.SASLAuthenticateResponse)
		if a.ErrorCode != 0 {
			reason := ""
			if a.ErrorMessage != nil {
				reason = *a.ErrorMessage
			}
			return 0, fmt.Errorf("%w%s with %s: %s", ErrLogin, c.user(), c.mechanism, reason)
		}
		session = time.Duration(a.SessionLifetimeMillis) * time.Millisecond
		if done {
			return session, nil
		}
		message, done, err = exchange.Next(a.SASLAuthBytes)
	}
	return session, err
}

// user returns " for user NAME" for an error message, or "".
func (c *Client) user() string {
	if c.credentials.User == "" {
		return "" // OAUTHBEARER and GSSAPI carry the user in the token or ticket
	}
	return " for user " + c.credentials.User
}

// maxResponse is the size of the largest response to a login.
const maxResponse = 512 << 10

// requests is a minimal synchronous Kafka client for the requests of a login.
type requests struct {
	conn   net.Conn
	format *kmsg.RequestFormatter
	id     int32
}

func (r *requests) ask(req kmsg.Request) (kmsg.Response, error) {
	r.id++
	frame, err := wire.AppendRequest(nil, r.format, req, r.id)
	if err != nil {
		return nil, err
	}
	if _, err := r.conn.Write(frame); err != nil {
		return nil, err
	}
	var head [8]byte // the size, and the correlation id
	_, err = io.ReadFull(r.conn, head[:])
	if tls.IsAlert(head[:]) {
		return nil, fmt.Errorf("%w: the server expects TLS at this port; use the protocol SASL_SSL, or another port", ErrLogin)
	}
	if err != nil {
		return nil, unanswered(err)
	}
	size := int32(binary.BigEndian.Uint32(head[:4]))
	if size < 4 || size > maxResponse {
		return nil, fmt.Errorf("%w: the server does not speak Kafka's protocol", ErrLogin)
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(r.conn, body); err != nil {
		return nil, unanswered(err)
	}
	resp := req.ResponseKind()
	if resp.IsFlexible() {
		if body, err = wire.SkipTags(body); err != nil {
			return nil, err
		}
	}
	return resp, resp.ReadFrom(body)
}

// unanswered wraps a read error with the likely reason why the server sent no response.
func unanswered(err error) error {
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("the server does not answer the login in time: %w", err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), neterr.IsReset(err):
		return fmt.Errorf("%w: the server closed the connection; its listener may need TLS, or may not use SASL", ErrLogin)
	}
	return err
}
