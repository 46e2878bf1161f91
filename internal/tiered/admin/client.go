package admin

import (
	"errors"
	"time"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client returns a requestor for a broker. The requestor must negotiate request versions, and be
// safe for concurrent use.
type Client func(broker int32) kmsg.Requestor

// AnyBroker is the broker id to pass to a Client if any reachable broker will do.
const AnyBroker int32 = -1

// RetryTimeout is how long a request is retried while it fails with transient errors.
const RetryTimeout = time.Minute

const (
	requestTimeout = 45 * time.Second
	brokerTimeout  = 15 * time.Second
)

// To returns the requestor for a broker, with a timeout for each request.
func (c Client) To(broker int32) kmsg.Requestor {
	return request.WithTimeout(c(broker), requestTimeout)
}

// answer converts a response's error code and message to an error, like [request.Answer]. The last
// argument names the required permission, for the message of an authorization error.
func answer(code int16, message *string, needs string) error {
	return ExplainDenial(request.Answer(code, message), needs)
}

// ExplainDenial gives an authorization error a message that names the required permission. It
// returns other errors unchanged.
func ExplainDenial(err error, needs string) error {
	if code, ok := errors.AsType[*kerr.Error](err); ok && request.IsDenial(code) {
		return request.ErrorOf(code.Code, new("the user needs "+needs))
	}
	return err
}

// IsRefusal reports whether an error is a final answer of the cluster.
func IsRefusal(err error) bool {
	code, isAnswer := errors.AsType[*kerr.Error](err)
	return isAnswer && !code.Retriable
}
