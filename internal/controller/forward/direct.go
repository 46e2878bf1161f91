package forward

import (
	"context"
	"time"

	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Direct is the controller of this node for clients that ask it without a broker, as with --bootstrap-controller. Like a Forwarder,
// it confirms a change when this node has put the change into effect.
type Direct struct {
	Local Controller
	// AfterPublished is [controller.Controller.AfterPublished]. nil: the answer comes at the commit.
	AfterPublished func(limit time.Duration, then func())
}

// directTimeout is twice the longest wait. It is short, because operators ask the controllers directly when a broker's disk hangs.
const directTimeout = 8 * time.Second

// Do implements Controller.
func (d Direct) Do(ctx context.Context, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	d.doUntil(ctx, time.Now().Add(timeoutOf(req, directTimeout)), from, req, done)
}

func (d Direct) doUntil(ctx context.Context, deadline time.Time, from controller.Caller, req kmsg.Request, done func(kmsg.Response)) {
	d.Local.Do(ctx, from, req, func(resp kmsg.Response) {
		// The other nodes, and whoever looks for the active controller, must not depend on the disks of this broker.
		// A list of reassignments does wait: it tells a tool that a reassignment has ended.
		if d.AfterPublished == nil || own(req) || req.Key() == kmsg.DescribeQuorum.Int16() || controller.IsNotController(resp) {
			done(resp)
			return
		}
		// The change is made, so the client must get this answer, and not a timeout.
		d.AfterPublished(time.Until(deadline)/2, func() { done(resp) })
	})
}
