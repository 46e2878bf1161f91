package broker

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/authorize"
	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
)

// groupCaller describes the sender of a request for the group coordinator.
func groupCaller(r *server.Request) group.Caller {
	return group.Caller{ClientID: r.ClientID, ClientHost: r.Conn.ClientHost(), Version: r.Version}
}

// askGroup passes a request about one consumer, share or streams group to the group coordinator.
// Follow-up work, such as creating topics, starts after the reply. The member sees its outcome in a
// later heartbeat.
func (b *Broker) askGroup(r *server.Request, kind group.Kind) {
	from, c, who := groupCaller(r), b.caller(r), callerOf(r)
	if c.Authorizer != nil {
		from.Principal = c.Client.Principal
		from.Sees = func(topic string) bool { return c.Sees(toDescribe, topics, topic) }
	}
	b.groups.Ask(from, kind, authorize.GroupOf(r.Body), r.Body, func(resp kmsg.Response, w group.Work) {
		r.Reply(resp)
		switch {
		case len(w.Create) > 0:
			b.server.Start(func() { b.createInternalTopics(c, who, w) })
		case w.Measure != nil:
			b.server.Start(func() { b.measureChangelogs(w) })
		case !w.IsEmpty():
			b.server.Start(func() { b.changeShareState(w) })
		}
	})
}

// answerOnWorker runs a callback on a worker goroutine, and sends its result as the response to r.
// The callback may block.
func (b *Broker) answerOnWorker(r *server.Request, answer func() kmsg.Response) {
	if !b.server.Start(func() { r.Reply(answer()) }) {
		r.Drop()
	}
}

// awaitCallback calls start, blocks until done is called, and returns the arguments of done.
func awaitCallback[A, B any](start func(done func(A, B))) (a A, b B) {
	called := make(chan struct{})
	start(func(gotA A, gotB B) {
		a, b = gotA, gotB
		close(called)
	})
	<-called
	return a, b
}

// describeGroup returns the coordinator's answer to a request about one group, if the client may
// describe the group. It blocks.
func describeGroup[R kmsg.Response](b *Broker, c caller, kind group.Kind, id string, req kmsg.Request) (resp R, err *kerr.Error) {
	if b.groups.Enabled(kind) && !c.May(toDescribe, groups, id) {
		return resp, kerr.GroupAuthorizationFailed
	}
	answer, err := awaitCallback(func(done func(kmsg.Response, *kerr.Error)) { b.groups.Describe(kind, id, req, done) })
	resp, _ = answer.(R)
	return resp, err
}

// hiddenTopicsText is Kafka's message for a group that has topics which the client may not
// describe.
const hiddenTopicsText = "The group has described topic(s) that the client is not authorized to describe."
