package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
)

// ErrUnavailable is wrapped by errors that say nothing about the request: the registry was not reached, or could not work.
var ErrUnavailable = errors.New("the schema registry is not available")

// Codes of errors.
const (
	SubjectNotFound = 40401 // it has no live version
	SchemaNotFound  = 40403
)

// Error is a refusal by the registry.
type Error struct {
	Status  int    `json:"-"` // of HTTP
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func (e *Error) Error() string {
	return fmt.Sprintf("%s (error %d)", strings.TrimSuffix(e.Message, "."), e.Code)
}

// Code is the registry's error code, or 0 if err is no refusal.
func Code(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Code
	}
	return 0
}

// Status is the HTTP status of a refusal, or 0.
func Status(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Status
	}
	return 0
}

// IsNotFound reports whether the registry lacks what was asked for.
func IsNotFound(err error) bool { return Status(err) == http.StatusNotFound }

// errNotReached is an ErrUnavailable of a request that was never sent.
var errNotReached = fmt.Errorf("%w", ErrUnavailable)

// unavailable keeps only the text of the cause. A tool would take a network error for one of its brokers.
func (n node) unavailable(cause error) error {
	if network, ok := errors.AsType[*net.OpError](cause); ok && network.Op == "dial" {
		return fmt.Errorf("%w at %s: %v; check the URL, and that the registry runs (schema.registry.listener)", errNotReached, n.url, network.Err)
	}
	return fmt.Errorf("%w at %s: %v", ErrUnavailable, n.url, cause)
}

// refusal never shows a body that is not the registry's: the error page of a proxy may repeat the request's headers.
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
		return n.unavailable(fmt.Errorf("the answer %d is not that of a schema registry; check the URL, and whether it needs https", status))
	}
	return e
}
