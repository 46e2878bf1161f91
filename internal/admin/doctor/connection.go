package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/health"
)

var errTimeout = errors.New("no answer within --timeout-ms")

// connection sends requests to one address, one at a time. It never retries or fails over, because
// that would hide the failures that the doctor looks for.
type connection struct {
	client  *kgo.Client
	timeout time.Duration
	// failed is set after a timeout or a setup error. Later requests return it at once, so that an
	// unresponsive broker costs only one timeout.
	failed error
}

// connect returns a lazy connection to address. Its first request dials, and also reports invalid
// client settings.
func (c *collector) connect(address string) *connection {
	// Make kgo's timeout longer than ours. kgo accepts at most 15 minutes.
	overhead := min(c.Timeout+time.Second, 15*time.Minute)
	cl, err := c.Connect(address, kgo.RequestTimeoutOverhead(overhead), kgo.SoftwareNameAndVersion(health.DoctorSoftware, "1"))
	return &connection{client: cl, timeout: c.Timeout, failed: err}
}

func (c *connection) close() {
	if c.client != nil {
		c.client.Close()
	}
}

// Request implements kmsg.Requestor.
func (c *connection) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.failed != nil {
		return nil, c.failed
	}
	deadline := time.Now().Add(c.timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	resp, err := c.client.SeedBrokers()[0].Request(ctx, req)
	if err != nil && !time.Now().Before(deadline) { // a dial can notice the deadline before ctx does
		c.failed = errTimeout
		return nil, errTimeout
	}
	return resp, err
}
