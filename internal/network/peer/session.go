package peer

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wake"
)

// Session is a connection whose SASL login expires (KIP-368). If a Dialer returns a Session, the
// Conn re-authenticates before the first request that is sent near or after the expiry. Requests
// wait until the new login is complete.
type Session struct {
	net.Conn
	Lifetime time.Duration // 0 if the session never expires
	// Login re-authenticates on the open connection. The callback sends one request, without
	// changing its API version, and waits for the response.
	Login func(ctx context.Context, ask func(kmsg.Request) (kmsg.Response, error)) (lifetime time.Duration, err error)
}

// heldRequest is an encoded request that waits for the end of a login.
type heldRequest struct {
	bytes []byte
	pending
}

// renewalTime returns when to renew a session that begins now, or zero if the session never
// expires. The result is at least a second away, because servers refuse two logins within a second.
func renewalTime(lifetime time.Duration) time.Time {
	if lifetime <= 0 {
		return time.Time{}
	}
	return time.Now().Add(max(lifetime/100*85, time.Second))
}

// RenewsWithin reports whether a request that is sent within the next d may have to wait for SASL
// re-authentication.
func (c *Conn) RenewsWithin(d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.renewAt.IsZero() && time.Until(c.renewAt) <= d
}

// hold reports whether the request must wait for re-authentication. If so, it queues the request,
// and starts the login unless one is running. The caller holds mu.
func (c *Conn) hold(b []byte, p pending) bool {
	if c.renewAt.IsZero() || time.Now().Before(c.renewAt) {
		return false
	}
	if key := kmsg.Key(p.resp.Key()); key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate {
		return false
	}
	c.held = append(c.held, heldRequest{b, p})
	if len(c.held) == 1 {
		c.wg.Go(c.renew)
	}
	return true
}

// renew logs in again, and sends the requests that have waited for it.
func (c *Conn) renew() {
	ctx, cancel := context.WithTimeout(context.Background(), c.o.Timeout)
	defer cancel()
	lifetime, err := c.session.Login(ctx, func(req kmsg.Request) (kmsg.Response, error) {
		return c.doAs(ctx, req)
	})
	if err != nil {
		c.fail(fmt.Errorf("cannot log in again at %s: %w", c.o.Addr, err))
		return
	}
	c.mu.Lock()
	for _, r := range c.held {
		c.expect(r.bytes, r.pending)
		c.out = append(c.out, r.bytes)
	}
	c.held, c.renewAt = nil, renewalTime(lifetime)
	c.mu.Unlock()
	wake.Up(c.wake)
}
