package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
)

const (
	helloTimeout    = 2 * time.Second        // the timeout of each step of a Hello
	firstHelloPause = 20 * time.Millisecond  // first pause between two requests to a node
	maxHelloPause   = 500 * time.Millisecond // longest pause between two requests to a node
	refusedPause    = 250 * time.Millisecond // longest time between two connections to a closed port
	warnAfter       = 2 * time.Second        // how long a node waits for other nodes before it warns
	warnInterval    = 30 * time.Second       // the interval at which warnings are repeated
)

// asker asks other nodes for their identity.
type asker struct {
	dial peer.Dialer
	self func() peer.Identity
}

// hello sends a Hello to addr on a new connection, and returns the identity of the node there.
func (a asker) hello(ctx context.Context, addr string) (peer.Identity, error) {
	ctx, cancel := clock.WithSilenceLimit(ctx, helloTimeout)
	defer cancel()
	c, err := peer.DialMember(ctx, peer.Options{
		Addr:             addr,
		ClientID:         fmt.Sprintf("node-%d", a.self().NodeID),
		Dial:             a.dial,
		MaxResponseBytes: 64 << 10,
	})
	if err != nil {
		return peer.Identity{}, err
	}
	defer c.Close()
	if c.IsApacheController() {
		return apacheIdentity(ctx, c)
	}
	if c.IsApacheBroker() { // It would close the connection, and log a stack trace.
		return peer.Identity{}, fmt.Errorf("%s: a broker of Apache Kafka answers there", addr)
	}
	resp, err := c.Do(ctx, &peer.HelloRequest{From: a.self()})
	if err != nil {
		return peer.Identity{}, fmt.Errorf("%s: %w", addr, err)
	}
	h, ok := resp.(*peer.HelloResponse)
	if !ok {
		return peer.Identity{}, fmt.Errorf("%s: %w: %T", addr, peer.ErrProtocol, resp)
	}
	return h.Identity, nil
}

// AskCandidate returns the identity of a broker that could become the active controller. addr is
// the address of its control plane listener.
func (m *Member) AskCandidate(ctx context.Context, addr string) (peer.Identity, error) {
	return asker{dial: m.o.Listeners.DialControllers, self: m.Hello}.hello(ctx, addr)
}

// errApacheWithoutMetadata means that the other node is an Apache Kafka controller that has seen no
// quorum leader since it started.
var errApacheWithoutMetadata = errors.New("a controller of Apache Kafka that has no metadata yet")

// apacheIdentity builds the identity of an Apache Kafka controller from DescribeCluster, because
// Kafka does not support Hello. The result lacks the node id and the clock.
func apacheIdentity(ctx context.Context, c *peer.Conn) (peer.Identity, error) {
	r, err := request.DescribeCluster(ctx, request.Func(c.Do), request.ClusterOptions{Controllers: true}, request.CodeOnly)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return peer.Identity{}, fmt.Errorf("%s: %w", c.Addr(), errApacheWithoutMetadata)
	}
	if err != nil {
		return peer.Identity{}, fmt.Errorf("%s: %w", c.Addr(), err)
	}
	return peer.Identity{ClusterID: r.ClusterID, NodeID: noNodeID, Controller: true, HasLog: true}, nil
}

// maxClockSkew is how far the clocks of two nodes may differ before a warning is reported. The
// cluster tolerates a much larger difference, but this much already distorts record timestamps and
// retention, and makes logs hard to compare.
const maxClockSkew = time.Minute

// clockSkew returns how far another node's clock is ahead of ours, or a negative value if it is
// behind. It returns 0 if the difference is within maxClockSkew. The two times are our clock's
// readings before and after the Hello request.
func clockSkew(who peer.Identity, asked, answered time.Time) time.Duration {
	theirs := time.UnixMilli(who.ClockMs)
	switch {
	case who.ClockMs == 0: // Apache Kafka does not report its clock.
	case theirs.After(answered.Add(maxClockSkew)):
		return theirs.Sub(answered)
	case theirs.Before(asked.Add(-maxClockSkew)):
		return theirs.Sub(asked)
	}
	return 0
}
