package request

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ErrIncomplete reports that a response lacks the result for something that was requested. It is
// transient.
var ErrIncomplete = Transient(errors.New("the answer is incomplete"))

type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

// Transient wraps err, which must not be nil, to show that another attempt may succeed.
func Transient(err error) error { return transientError{err} }

// IsTransient reports whether err or an error that it wraps was marked by [Transient].
func IsTransient(err error) bool { return errors.As(err, new(transientError)) }

// IsDenial reports whether err says that the user lacks a permission on a topic, a group or the
// cluster.
func IsDenial(err error) bool {
	code, _ := errors.AsType[*kerr.Error](err)
	return code == kerr.ClusterAuthorizationFailed || code == kerr.TopicAuthorizationFailed || code == kerr.GroupAuthorizationFailed
}

// An ErrorFunc converts the error code and the optional message of a response into an error. It
// must return nil for code 0.
type ErrorFunc func(code int16, message *string) error

// messageError prints a broker's message in place of the generic description of the error code.
type messageError struct {
	code    error
	message string
}

func (e *messageError) Error() string { return e.message }
func (e *messageError) Unwrap() error { return e.code }

// ErrorOf returns an error that matches the [kerr.Error] of code, or nil for code 0. The error's
// text is message, unless message is nil or empty.
func ErrorOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil || *message == "" {
		return err
	}
	return &messageError{code: err, message: *message}
}

// CodeOnly is like [ErrorOf], but ignores the message.
func CodeOnly(code int16, _ *string) error { return kerr.ErrorForCode(code) }

// Answer is like [ErrorOf], but marks retriable codes as transient. It also marks
// UNKNOWN_SERVER_ERROR, which Apache Kafka returns if the active controller changes while a broker
// forwards a request.
func Answer(code int16, message *string) error {
	err := ErrorOf(code, message)
	if kerr.IsRetriable(err) || code == kerr.UnknownServerError.Code {
		return Transient(err)
	}
	return err
}
