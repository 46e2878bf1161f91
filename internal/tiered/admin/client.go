package admin

import (
	"context"
	"time"

	"gregor/internal/protocol/request"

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
)

func send[Response kmsg.Response](ctx context.Context, c Client, broker int32, req kmsg.Request) (Response, error) {
	return request.Send[Response](ctx, c(broker), requestTimeout, req)
}

// answer turns an error code into an error. needs is the permission that the request needs.
func answer(code int16, message *string, needs string) error {
	switch code {
	case kerr.ClusterAuthorizationFailed.Code, kerr.TopicAuthorizationFailed.Code, kerr.GroupAuthorizationFailed.Code:
		return request.ErrorOf(code, new("the user needs "+needs))
	}
	return request.Answer(code, message)
}
