package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/health"
)

var (
	errSilent = errors.New("no answer within --timeout-ms")
)

// connection sends requests to one address, one at a time. It never retries or asks another broker, which would hide what
// the doctor looks for.
type connection struct {
	client  *kgo.Client
	timeout time.Duration
	failed  error // of all further requests: a silent broker costs one timeout, not one for each request
}

// connect connects with the first request, which also reports invalid client settings.
func (c *collector) connect(address string) *connection {
	overhead := min(c.Timeout+time.Second, 15*time.Minute) // later than our deadline, up to the limit of kgo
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
		c.failed = errSilent
		return nil, errSilent
	}
	return resp, err
}
