package request

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/base/backoff"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Func adapts a function to [kmsg.Requestor].
type Func func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)

// Request calls f.
func (f Func) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return f(ctx, req)
}

// A Controller sends a request from this broker to the active controller, and calls done at most
// once with the response. The caller must set the request's version, because none is negotiated.
type Controller func(ctx context.Context, req kmsg.Request, done func(kmsg.Response))

// Request implements [kmsg.Requestor]. It fails only if ctx ends before the response arrives.
func (c Controller) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := Await(ctx, func(done func(kmsg.Response, error)) {
		c(ctx, req, func(resp kmsg.Response) { done(resp, nil) })
	})
	if err != nil {
		return nil, fmt.Errorf("the controller has not answered: %w", err)
	}
	return resp, nil
}

// Await turns an asynchronous operation into a blocking call. The start function begins the
// operation, which delivers its result by calling done at most once. If ctx ends first, Await
// returns without cancelling the operation. Calling done never blocks, even after Await has
// returned.
func Await[T any](ctx context.Context, start func(done func(T, error))) (none T, err error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result, 1)
	start(func(value T, err error) { results <- result{value, err} })
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// WithTimeout returns a requestor that waits at most timeout for each response. All its errors are
// transient. If it returns no error, the response is of the kind that the request expects.
func WithTimeout(to kmsg.Requestor, timeout time.Duration) kmsg.Requestor {
	return Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		resp, err := to.Request(ctx, req)
		if err != nil {
			return nil, Transient(err)
		}
		if resp == nil || resp.Key() != req.Key() {
			return nil, Transient(fmt.Errorf("no answer to %s", kmsg.NameForKey(req.Key())))
		}
		return resp, nil
	})
}

// Send sends one request through [WithTimeout]. R must be the response type of req.
func Send[R kmsg.Response](ctx context.Context, to kmsg.Requestor, timeout time.Duration, req kmsg.Request) (R, error) {
	resp, err := WithTimeout(to, timeout).Request(ctx, req)
	typed, _ := resp.(R)
	return typed, err
}

// Retry calls attempt again, with growing pauses, while it returns a transient error and limit has
// not elapsed. Retry returns the result of the last attempt, or the error of ctx if ctx ends during
// a pause.
func Retry(ctx context.Context, limit time.Duration, attempt func() error) error {
	deadline := time.Now().Add(limit)
	again := func(err error) bool { return IsTransient(err) && time.Now().Before(deadline) }
	return backoff.Retry(ctx, backoff.Backoff{First: 20 * time.Millisecond, Max: time.Second}, again, attempt)
}
