package forward

import (
	"context"
	"time"

	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Direct passes requests to this node's controller. It serves clients that bypass the brokers, as
// with --bootstrap-controller. Like a Forwarder, it responds only when this node has applied the
// change that the request made.
type Direct struct {
	Local Controller
	// AfterPublished delays a response until this node has applied the committed metadata; see
	// [controller.Controller.AfterPublished]. If it is nil, the response is sent as soon as the
	// change is committed.
	AfterPublished func(limit time.Duration, then func())
}

// directTimeout caps the timeout of a request that a client sends directly to a controller. The
// request waits for up to half of its timeout for the broker on the same node to apply the change.
// If the broker's disk hangs, every request waits that long. The cap is low so that the controller
// remains usable then.
const directTimeout = 8 * time.Second

// Do implements Controller.
func (d Direct) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	d.doUntil(ctx, time.Now().Add(timeoutOf(req, directTimeout)), from, req, done)
}

func (d Direct) doUntil(ctx context.Context, deadline time.Time, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	d.Local.Do(ctx, from, req, func(resp kmsg.Response) {
		// A response normally waits until this node has applied the committed metadata, which a
		// slow disk can delay. Skip the wait for requests from other nodes, and for requests that
		// look for the active controller.
		//
		// ListPartitionReassignments waits although it changes nothing, because tools conclude from
		// its response that a reassignment is in effect.
		if d.AfterPublished == nil || isNodeRequest(req) || req.Key() == kmsg.DescribeQuorum.Int16() || controller.IsNotController(resp) {
			done(resp)
			return
		}
		// The change is committed. Wait only half of the remaining time, so that the client gets
		// this response instead of a timeout.
		d.AfterPublished(time.Until(deadline)/2, func() { done(resp) })
	})
}
