package node

import (
	"context"
	"time"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// EnsureTopic creates a topic with the node's own permissions, unless a topic of that name exists.
func (n *Node) EnsureTopic(ctx context.Context, topic kmsg.CreateTopicsRequestTopic) error {
	const timeout = 5 * time.Second
	return request.EnsureTopic(ctx, request.WithTimeout(request.Controller(n.sendToController), timeout), topic, timeout)
}
