package spec

import (
	"context"
	"errors"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client returns the requestor for a broker, or for any broker if the id is negative. It is used
// concurrently.
type Client = func(broker int32) kmsg.Requestor

const (
	anyBroker = -1
	// timeoutMs is how long the controller may take for a request.
	timeoutMs = 30_000
	// patience is how long a request is repeated, for example while a controller is elected.
	patience = 45 * time.Second
)

// session is a client that knows which requests its cluster has.
type session struct {
	client   Client
	versions *kmsg.ApiVersionsResponse
	// topicIDs has the ids that the topics had when they were last read.
	topicIDs map[string]ident.UUID
}

func connect(ctx context.Context, client Client) (*session, error) {
	s := &session{client: client}
	err := request.Retry(ctx, patience, func() (err error) {
		s.versions, err = request.APIVersions(ctx, s.to(anyBroker), "gregor", "1", request.Answer)
		return err
	})
	return s, err
}

func (s *session) supports(key kmsg.Key, version int16) bool {
	return request.Supports(s.versions, key, version)
}

// to returns a requestor whose failures are transient, except for a refused login and the like.
func (s *session) to(broker int32) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		resp, err := request.WithTimeout(s.client(broker), patience).Request(ctx, req)
		if code, isAnswer := errors.AsType[*kerr.Error](err); isAnswer && !code.Retriable {
			return nil, code
		}
		return resp, err
	})
}

// ask repeats a request while it fails, or while check returns a transient error for its response.
func ask[R kmsg.Response](ctx context.Context, to kmsg.Requestor, req kmsg.Request, check func(R) error) (answer R, err error) {
	err = request.Retry(ctx, patience, func() error {
		resp, err := to.Request(ctx, req)
		if err != nil {
			return err
		}
		answer = resp.(R)
		return check(answer)
	})
	return answer, err
}
