package leave

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/backoff"
	"gregor/internal/base/clock"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	requestTimeout = 10 * time.Second
	// previewTimeout is how long Prepare and Cancel retry a request. It is long enough for a
	// controller election.
	previewTimeout = 15 * time.Second
)

// withTimeout returns a requestor that gives up on a broker that does not respond within
// requestTimeout.
func withTimeout(to kmsg.Requestor) kmsg.Requestor { return request.WithTimeout(to, requestTimeout) }

// needing returns an ErrorFunc that reports an authorization failure as the lack of the given
// cluster permission.
func needing(operation string) request.ErrorFunc {
	return func(code int16, message *string) error { return answer(operation, code, message) }
}

// answer converts an error code into an error. operation is the cluster permission that the request
// needs.
func answer(operation string, code int16, message *string) error {
	if code == kerr.ClusterAuthorizationFailed.Code {
		return &run.Denied{Operation: operation}
	}
	return request.ErrorOf(code, message)
}

// IsFinal reports whether err is a definite refusal, which a retry would not change.
func IsFinal(err error) bool {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		return !code.Retriable
	}
	return errors.Is(err, ErrNoCordon) || isRefused(err)
}

// isRefused reports whether err means that the planner has refused the request, or that the user
// lacks a permission.
func isRefused(err error) bool {
	_, refused := errors.AsType[*plan.Refusal](err)
	_, denied := errors.AsType[*run.Denied](err)
	return refused || denied
}

// timing holds the interval between retries, and their total time limit.
type timing struct {
	interval time.Duration
	timeout  time.Duration
}

var previewTiming = timing{interval: 250 * time.Millisecond, timeout: previewTimeout}

func timingOf(o run.Options) timing {
	return timing{interval: cmp.Or(o.Interval, run.DefaultInterval), timeout: cmp.Or(o.WaitTimeout, run.DefaultWaitTimeout)}
}

// pause sleeps for t.interval, or until ctx ends.
func (t timing) pause(ctx context.Context) error {
	clock.Sleep(ctx, t.interval)
	return ctx.Err()
}

// retry calls the attempt function until it succeeds, its error is not retriable, or the time limit
// passes. The string argument describes the operation for the error message: "set the cordon" gives
// "cannot set the cordon: ...".
func (t timing) retry(ctx context.Context, what string, attempt func() error) error {
	began := time.Now()
	again := func(err error) bool { return !IsFinal(err) && time.Since(began) <= t.timeout }
	err := backoff.Retry(ctx, backoff.Backoff{First: t.interval, Max: t.interval}, again, attempt)
	if err == nil || isRefused(err) {
		return err
	}
	return cmp.Or(ctx.Err(), fmt.Errorf("cannot %s: %w", what, err))
}
