package forward

import (
	"context"
	"fmt"

	"gregor/internal/controller"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Ask sends a request of this node itself to a controller and waits for the answer.
func Ask[R kmsg.Response](ctx context.Context, c Controller, req kmsg.Request) (R, error) {
	return askAs[R](ctx, c, controller.Caller{Principal: "User:ANONYMOUS", ClientID: "broker"}, req)
}

func askAs[R kmsg.Response](ctx context.Context, c Controller, from controller.Caller, req kmsg.Request) (R, error) {
	answer := make(chan kmsg.Response, 1)
	c.Do(ctx, from, req, func(resp kmsg.Response) { answer <- resp })
	select {
	case resp := <-answer:
		r, ok := resp.(R)
		if !ok {
			return r, fmt.Errorf("the controller answered %T", resp)
		}
		return r, nil
	case <-ctx.Done():
		var none R
		return none, ctx.Err()
	}
}

// Send sends a request of this node itself to a controller. done is called once with the answer.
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
