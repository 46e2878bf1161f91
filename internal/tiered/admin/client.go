package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/clock"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client returns the way to a broker. The requestor chooses the version of a request. Several goroutines use it at once.
type Client func(broker int32) kmsg.Requestor

// AnyBroker asks a Client for any broker that answers.
const AnyBroker int32 = -1

// Patience is how long a request is repeated while its error may pass by itself.
const Patience = time.Minute

const (
	requestTimeout  = 45 * time.Second
	brokerTimeoutMs = 15_000
	firstPause      = 20 * time.Millisecond
	longestPause    = time.Second
)

// passing is an error that may be gone at the next attempt. The request may have had its effect.
type passing struct{ error }

func (p passing) Unwrap() error { return p.error }

// IsPassing reports whether an error is no refusal, but says that the cluster did not answer or was not ready.
func IsPassing(err error) bool { return errors.As(err, new(passing)) }

func send[Response kmsg.Response](ctx context.Context, c Client, broker int32, req kmsg.Request) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := c(broker).Request(ctx, req)
	typed, ok := resp.(Response)
	if err != nil {
		return typed, passing{err}
	}
	if !ok {
		return typed, passing{fmt.Errorf("no answer to %s", kmsg.NameForKey(req.Key()))}
	}
	return typed, nil
}

// explained is an error code in better words than its own.
type explained struct {
	code    error
	message string
}

func (e *explained) Error() string { return e.message }
func (e *explained) Unwrap() error { return e.code }

// answer turns an error code into an error. needs is the permission that the request needs.
func answer(code int16, message *string, needs string) error {
	err := kerr.ErrorForCode(code)
	switch {
	case err == nil:
		return nil
	case code == kerr.ClusterAuthorizationFailed.Code || code == kerr.TopicAuthorizationFailed.Code || code == kerr.GroupAuthorizationFailed.Code:
		return &explained{code: err, message: "the user needs " + needs}
	case message != nil && *message != "":
		err = &explained{code: err, message: *message}
	}
	if kerr.IsRetriable(err) {
		return passing{err}
	}
	return err
}

// retry calls attempt until its error is not a passing one, or the time is up.
func retry(ctx context.Context, limit time.Duration, attempt func() error) error {
	deadline := time.Now().Add(limit)
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := attempt()
		if !IsPassing(err) || !time.Now().Before(deadline) {
			return err
		}
		if !clock.Sleep(ctx, pause) {
			return ctx.Err()
		}
	}
}
