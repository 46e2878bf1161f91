package doctor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/health"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	errSilent     = errors.New("no answer within --timeout-ms")
	errIncomplete = errors.New("the answer is incomplete")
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
	overhead := min(c.timeout+time.Second, 15*time.Minute) // later than our deadline, up to the limit of kgo
	cl, err := client.NewProbe(address, c.props, kgo.RequestTimeoutOverhead(overhead), kgo.SoftwareNameAndVersion(health.DoctorSoftware, "1"))
	return &connection{client: cl, timeout: c.timeout, failed: err}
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

// explain says in one line, without a full stop, why a request failed.
func explain(err error) string {
	if e, ok := errors.AsType[*client.UnreachableError](err); ok {
		return tool.Cause(e.Last).Error()
	}
	if e, ok := errors.AsType[*kerr.Error](err); ok && strings.HasSuffix(e.Message, "AUTHORIZATION_FAILED") {
		return fmt.Sprintf("no permission (%s). Give --command-config a user with more rights", e.Message)
	}
	return strings.TrimSuffix(strings.ReplaceAll(tool.Explain(err), "\n", " "), ".")
}
