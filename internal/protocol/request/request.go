// Package request sends Kafka's requests for those who administer a cluster, and repeats them while their errors may pass.
package request

import (
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/base/backoff"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type transientError struct{ error }

func (p transientError) Unwrap() error { return p.error }

// Transient marks an error that may be gone at the next attempt. The request may have had its effect.
func Transient(err error) error { return transientError{err} }

// IsTransient reports whether an error is no refusal, but says that the cluster did not answer or was not ready.
func IsTransient(err error) bool { return errors.As(err, new(transientError)) }

// Send sends a request, and gives up on a broker that does not answer in time. Its errors are passing.
func Send[Response kmsg.Response](ctx context.Context, to kmsg.Requestor, timeout time.Duration, req kmsg.Request) (Response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, err := to.Request(ctx, req)
	typed, ok := resp.(Response)
	if err != nil {
		return typed, Transient(err)
	}
	if !ok {
		return typed, Transient(fmt.Errorf("no answer to %s", kmsg.NameForKey(req.Key())))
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

// ErrorOf returns the error of a code, in the words of message if there are any; nil for no error.
func ErrorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil || *message == "" {
		return err
	}
	return &explained{code: err, message: *message}
}

// Answer is ErrorOf, and marks the errors that may pass. Among them is UNKNOWN_SERVER_ERROR, which Apache Kafka answers if the
// controller changes while a broker forwards to it.
func Answer(code int16, message *string) error {
	err := ErrorOf(code, message)
	if kerr.IsRetriable(err) || code == kerr.UnknownServerError.Code {
		return Transient(err)
	}
	return err
}

// Retry calls attempt until its error is not a passing one, or the time is up.
func Retry(ctx context.Context, limit time.Duration, attempt func() error) error {
	deadline := time.Now().Add(limit)
	again := func(err error) bool { return IsTransient(err) && time.Now().Before(deadline) }
	return backoff.Retry(ctx, backoff.Backoff{First: 20 * time.Millisecond, Max: time.Second}, again, attempt)
}
