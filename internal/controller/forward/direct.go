package forward

import (
	"context"
	"time"

	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Direct passes requests to the controller of this node, for clients that connect to it without a
// broker, as with --bootstrap-controller. Like a Forwarder, it answers once the change is in effect
// on this node.
type Direct struct {
	Local Controller
	// AfterPublished delays a response until this node has applied the committed metadata; see
	// [controller.Controller.AfterPublished]. If it is nil, the response is sent as soon as the
	// change is committed.
	AfterPublished func(limit time.Duration, then func())
}

// directTimeout caps the timeout of a request that a client sends directly to a controller. At most
// half of that time is spent waiting for the local broker to apply the change. The timeout is
// short, because operators use such requests when a broker's disk hangs.
const directTimeout = 8 * time.Second

// Do implements Controller.
func (d Direct) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	d.doUntil(ctx, time.Now().Add(timeoutOf(req, directTimeout)), from, req, done)
}

func (d Direct) doUntil(ctx context.Context, deadline time.Time, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	d.Local.Do(ctx, from, req, func(resp kmsg.Response) {
		// Requests from other nodes, and requests that look for the active controller, must not
		// wait for the disks of this broker. ListPartitionReassignments does wait, because tools
		// conclude from its response that a reassignment is in effect.
		if d.AfterPublished == nil || isNodeRequest(req) || req.Key() == kmsg.DescribeQuorum.Int16() || controller.IsNotController(resp) {
			done(resp)
			return
		}
		// The change is committed. Wait only half of the remaining time, so that the client gets
		// this response instead of a timeout.
		d.AfterPublished(time.Until(deadline)/2, func() { done(resp) })
	})
}
