package forward

import (
	"context"
	"fmt"

	"gregor/internal/controller"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Ask sends a request to a controller on this node's own behalf, and waits for the response.
func Ask[R kmsg.Response](ctx context.Context, c Controller, req kmsg.Request) (R, error) {
	return request.Await(ctx, func(done func(R, error)) { Send(ctx, c, req, done) })
}

// Send is like Ask, but does not wait. It calls done once with the response.
func Send[R kmsg.Response](ctx context.Context, c Controller, req kmsg.Request, done func(R, error)) {
	c.Do(ctx, controller.Caller{Principal: "User:ANONYMOUS", ClientID: "broker"}, req, func(resp kmsg.Response) {
		r, ok := resp.(R)
		if !ok {
			done(r, fmt.Errorf("the controller answered %T", resp))
			return
		}
		done(r, nil)
	})
}
