package broker

import (
	"context"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DeleteTopics: versions 0-6 (KIP-516: by topic id from version 6). The request is forwarded to the
// controller, except in two cases, where it is refused:
//   - delete.topic.enable is false.
//   - deleted.topic.retention.ms is set, but the active controller does not support it and would
//     delete the topic permanently.
func (n *node) deleteTopics(ctx context.Context, r *server.Request) {
	code, message := kerr.PolicyViolation.Code, n.whyNoTrash()
	if !n.config.Load().Bool("delete.topic.enable") {
		code, message = kerr.TopicDeletionDisabled.Code, "delete.topic.enable is false"
		if r.Version < 3 {
			code = kerr.InvalidRequest.Code
		}
	}
	if message == "" {
		n.forward(ctx, r)
		return
	}
	req := r.Body.(*kmsg.DeleteTopicsRequest)
	resp := kmsg.NewPtrDeleteTopicsResponse()
	add := func(name *string, id [16]byte) {
		t := kmsg.NewDeleteTopicsResponseTopic()
		t.Topic, t.TopicID, t.ErrorCode = name, id, code
		t.ErrorMessage = &message
		resp.Topics = append(resp.Topics, t)
	}
	for i := range req.TopicNames {
		add(&req.TopicNames[i], [16]byte{})
	}
	for _, t := range req.Topics {
		add(t.Topic, t.TopicID)
	}
	r.Reply(resp)
}
