package broker

import (
	"context"
	"slices"

	"gregor/internal/broker/response"
	"gregor/internal/network/server"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterAnswer is the result for one resource of an AlterConfigs or IncrementalAlterConfigs request.
type alterAnswer struct {
	configResource
	code    int16
	message *string
	done    bool // this node has decided the result, so the resource is not forwarded
}

var errResourceTwice = invalidRequest("Each resource must appear at most once.")

// newAlterAnswers returns an answer for each resource of a request. If a resource appears more than
// once, its answers are preset to errResourceTwice.
func newAlterAnswers[R any](resources []R, identify func(*R) configResource) []alterAnswer {
	answers := make([]alterAnswer, len(resources))
	times := map[configResource]int{}
	for i := range resources {
		answers[i].configResource = identify(&resources[i])
		times[answers[i].configResource]++
	}
	for i := range answers {
		if times[answers[i].configResource] > 1 {
			answers[i].noteCheck(errResourceTwice)
		}
	}
	return answers
}

// noteCheck makes a non-nil err the resource's final result. It reports whether err is nil.
func (a *alterAnswer) noteCheck(err error) bool {
	if err != nil {
		a.done = true
		a.code, a.message = configErrorCode(err), new(messageOf(err))
	}
	return err == nil
}

// forwardAlter sends req, which contains count resources, to the controller, and passes the
// response to done. If count is 0, it calls done with an empty response instead.
func (n *node) forwardAlter(
	ctx context.Context, r *server.Request, req kmsg.Request, count int, done func(kmsg.Response),
) {
	if count == 0 {
		done(req.ResponseKind())
		return
	}
	n.controller.Do(context.WithoutCancel(ctx), callerOf(r), req, done)
}

// alterResult is the response entry of AlterConfigs. IncrementalAlterConfigs has the same fields.
type alterResult = kmsg.AlterConfigsResponseResource

// mergeAlterResults completes answers with the controller's results, and returns the entries of the
// response in the order of the request.
func mergeAlterResults[R alterResult | kmsg.IncrementalAlterConfigsResponseResource](
	answers []alterAnswer, fromController []R,
) []R {
	results := make(map[configResource]alterResult, len(fromController))
	for _, entry := range fromController {
		res := alterResult(entry)
		results[configResource{res.ResourceType, res.ResourceName}] = res
	}
	return response.AnswerAll(answers, func(a *alterAnswer) R {
		if res, found := results[a.configResource]; !a.done && found {
			a.code, a.message = res.ErrorCode, res.ErrorMessage
		} else if !a.done {
			a.code = kerr.UnknownServerError.Code
		}
		return R(alterResult{ResourceType: a.kind, ResourceName: a.name, ErrorCode: a.code, ErrorMessage: a.message})
	})
}

// replyToAlter sends the response to a configuration change. It does not block.
//
// If a group's configuration has changed, the response is delayed until the other brokers have
// applied the change. The client may start its share consumers next. A partition leader that still
// had the old share.auto.offset.reset would skip records permanently.
//
// This is the only safe place to wait. If the partition leader waited before it stored the group's
// start offset, a failover could lose that offset. If the controller delayed its response, all its
// later responses to this broker would be held up.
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
