package groups

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// askCoordinator sends a request to a group's coordinator, for request types that franz-go cannot
// route itself. check extracts the group's error from the response.
func askCoordinator[R kmsg.Response](
	ctx context.Context, c *groupsClient, group string, req kmsg.Request, check func(R) error,
) (resp R, at groupCoordinator, err error) {
	err = client.AwaitCoordinator(ctx, "group", func() error {
		answer, from, err := c.askOnce(ctx, group, req)
		if err != nil {
			return err
		}
		resp, at = answer.(R), from
		return check(resp)
	})
	return resp, at, err
}

func (c *groupsClient) askOnce(ctx context.Context, group string, req kmsg.Request) (kmsg.Response, groupCoordinator, error) {
	found := c.FindGroupCoordinators(ctx, group)[group]
	at := groupCoordinator{found.NodeID, found.Host, found.Port}
	if errors.Is(found.Err, kerr.GroupAuthorizationFailed) {
		return nil, at, &groupError{found.Err, found.ErrMessage}
	}
	if found.Err != nil {
		return nil, at, found.Err
	}
	resp, err := c.kafka.Broker(int(at.ID)).RetriableRequest(ctx, req)
	if err != nil && tool.TooOld(err) {
		err = fmt.Errorf("Broker %d (%s) does not support %s. Upgrade it to use groups of this type.",
			at.ID, at.address(), kmsg.NameForKey(req.Key()))
	}
	return resp, at, err
}

// notAnswered returns the error for a response that leaves out the group that was asked for.
func notAnswered(group string) error {
	return fmt.Errorf("the coordinator's response does not have group %s; see the broker's log", group)
}
