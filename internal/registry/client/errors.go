package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
)

// ErrUnavailable means that the registry could not be reached or could not serve requests. The
// request itself may be valid.
var ErrUnavailable = errors.New("the schema registry is not available")

// Error codes of the registry that callers test for.
const (
	SubjectNotFound = 40401 // the subject does not exist, or all its versions are deleted
	SchemaNotFound  = 40403
)

// Error is an error response of the registry.
type Error struct {
	Status  int    `json:"-"` // the HTTP status code
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s (error %d)", strings.TrimSuffix(e.Message, "."), e.Code)
}

// Code returns the registry's error code, or 0 if err does not wrap an [Error].
func Code(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Code
	}
	return 0
}

// Status returns the HTTP status code, or 0 if err does not wrap an [Error].
func Status(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Status
	}
	return 0
}

// IsNotFound reports whether err is a 404 response of the registry.
func IsNotFound(err error) bool { return Status(err) == http.StatusNotFound }

// ErrNotThere is like ErrUnavailable, but also guarantees that no registry has got the request.
var ErrNotThere = fmt.Errorf("%w", ErrUnavailable)

// unavailable returns an ErrUnavailable with the message of cause. It does not wrap cause, because
// the tools would report a wrapped network error as a failure to reach a broker.
func (n node) unavailable(cause error) error {
	if network, ok := errors.AsType[*net.OpError](cause); ok && network.Op == "dial" {
		return fmt.Errorf("%w at %s: %v; check the URL, and that the registry runs (schema.registry.listener)",
			ErrNotThere, n.url, network.Err)
	}
	return fmt.Errorf("%w at %s: %v", ErrUnavailable, n.url, cause)
}

// refusal converts an error response to an error. It ignores a body that is not in the registry's
// format, because the error page of a proxy may echo the request's headers, including the
// credentials.
func (n node) refusal(status int, body []byte) error {
	e := &Error{Status: status}
	isRegistry := json.Unmarshal(body, e) == nil && e.Code != 0
	if !isRegistry {
		e = &Error{Status: status, Code: status, Message: http.StatusText(status)}
	}
	switch {
	case status/100 == 3:
		return n.unavailable(errors.New("it redirects to another address; give that one as the URL"))
	case status/100 == 5, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests:
		return n.unavailable(e)
	case !isRegistry && (status == http.StatusNotFound || status == http.StatusBadRequest):
		return fmt.Errorf("%w at %s: the answer %d is not that of a schema registry; check the URL, and whether it needs https",
			ErrNotThere, n.url, status)
	}
	return e
}
