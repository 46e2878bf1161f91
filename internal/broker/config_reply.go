package broker

import (
	"slices"

	"gregor/internal/network/server"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// replyToAlter answers a change of settings. It does not block. A change of a group is answered when the other brokers have it too:
// a program starts its consumers next, and a leader with the old share.auto.offset.reset would skip records for good.
//
// The leader cannot wait instead, because a failover would lose a start that is not stored yet. Nor can the controller, whose later
// answers to this broker would wait as well.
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

// awaitOtherBrokers waits until the brokers in service have the metadata that this one has.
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
