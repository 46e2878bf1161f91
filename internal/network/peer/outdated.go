package peer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrOutdated is the reason for which a node of gregor 0.1.0 to 0.3.0 is refused. Its text follows
// the name of that node.
var ErrOutdated = errors.New("runs gregor 0.3.0 or earlier, which cannot be in one cluster with this version; " +
	"upgrade all nodes to 0.4.0 first, or stop all nodes before you start this version")

// DialMember is like Dial, but for a node of the caller's own cluster. It fails with [ErrOutdated]
// if the node runs a release before 0.4.0. A node that [Conn.IsStarting] does not show its release.
func DialMember(ctx context.Context, o Options) (*Conn, error) {
	conn, err := Dial(ctx, o)
	if err == nil && conn.isOutdated() {
		conn.Close()
		return nil, fmt.Errorf("the node at %s %w", o.Addr, ErrOutdated)
	}
	return conn, err
}

func (c *Conn) isOutdated() bool {
	if c.gregor {
		return !c.checksIdentity // 0.4.0 is the first release that sends ChecksIdentityTag.
	}
	// 0.1.0 sends no tag at all. It has version 2 of DescribeCluster, which came with Apache Kafka
	// 4.0. But it lacks two requests, one of which each node of such a Kafka has: Vote on a
	// controller, and ConsumerGroupHeartbeat on a broker.
	_, hasGroups := c.versions[int16(kmsg.ConsumerGroupHeartbeat)]
	return c.versions[int16(kmsg.DescribeCluster)].max >= 2 && !hasGroups && !c.IsApacheController()
}
