package forward

import (
	"context"

	"gregor/internal/controller"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeQuorum asks the active controller for the state of the metadata log, with the permissions
// of this node.
func DescribeQuorum(ctx context.Context, c Controller) (kmsg.DescribeQuorumResponseTopicPartition, error) {
	to := request.Controller(func(ctx context.Context, req kmsg.Request, done func(kmsg.Response)) {
		c.Do(ctx, controller.NodeCaller(true), req, done)
	})
	quorum, err := request.DescribeQuorum(ctx, to, request.CodeOnly)
	return quorum.DescribeQuorumResponseTopicPartition, err
}
