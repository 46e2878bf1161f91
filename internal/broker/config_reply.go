package broker

import (
	"slices"

	"gregor/internal/network/server"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// replyToAlter sends the response to a configuration change. It does not block. If a group's
// configuration has changed, the response is delayed until the other brokers have applied the
// change. The client may start its consumers next, and a partition leader with the old
// share.auto.offset.reset would skip records permanently.
//
// The partition leader cannot do the waiting instead, because a failover would lose the start
// offset that it has not stored yet. Nor can the controller, because its later responses to this
// broker would be delayed too.
func (n *node) replyToAlter(r *server.Request, resp kmsg.Response, answers []alterAnswer, validateOnly bool) {
	changesGroup := !validateOnly && slices.ContainsFunc(answers, func(a alterAnswer) bool {
		return a.kind == kmsg.ConfigResourceTypeGroupConfig && a.code == 0
	})
	if !changesGroup || n.otherBroker == nil {
		r.Reply(resp)
		return
	}
	started := n.server.Start(func() {
		n.awaitOtherBrokers()
		r.Reply(resp)
	})
	if !started {
		r.Reply(resp)
	}
}

// awaitOtherBrokers waits until all unfenced brokers have applied the metadata up to this broker's
// offset.
func (n *node) awaitOtherBrokers() {
	image := n.image()
	var others []kmsg.Requestor
	for b := range image.Brokers() {
		if b.ID != n.nodeID && !b.Fenced {
			others = append(others, n.otherBroker(b.ID))
		}
	}
	request.AwaitMetadata(n.server.Context(), image.Offset(), others)
}
