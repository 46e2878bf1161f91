package broker

import (
	"context"
	"fmt"

	"gregor/internal/auth/audit/change"
	"gregor/internal/broker/authorize"
	"gregor/internal/broker/sequencer"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RegistryClients serves an authorized request of a schema registry that runs as a process of its
// own. It may block.
type RegistryClients func(ctx context.Context, topic string, req *sequencer.Request) *sequencer.Response

// registryClientAPI returns the row of AppendSchemas for clients.
func (b *Broker) registryClientAPI(serve RegistryClients) api {
	handle := func(ctx context.Context, r *server.Request) {
		req := &r.Body.(*sequencer.ClientRequest).Request
		reply := func(resp *sequencer.Response) { r.Reply(&sequencer.ClientResponse{Response: *resp}) }
		topic, err := b.admitRegistryClient(r, req)
		if err != nil {
			reply(sequencer.Refusal(err))
			return
		}
		if !b.startWorker(func() { reply(serve(ctx, topic, req)) }) {
			reply(sequencer.Stopping())
		}
	}
	newRequest := func() kmsg.Request { return new(sequencer.ClientRequest) }
	return api{server.API{Key: sequencer.ClientKey, New: newRequest, Private: true, Serve: handle},
		authorize.CheckedByHandler(toWrite, topics), change.None}
}

// admitRegistryClient returns the topic of a request, if the client may send the request. Any
// client can name any topic here, so the request must store nothing that Produce would refuse.
func (b *Broker) admitRegistryClient(r *server.Request, req *sequencer.Request) (topic string, err error) {
	if len(req.Batch) > 0 {
		b.countProduceQuota(r)
	}
	partition, err := b.partition(true, "", req.TopicID, 0)
	if err != nil {
		return "", err
	}
	topic = partition.Topic()
	needed := toWrite
	if req.Step == sequencer.Describe {
		needed = toRead
	}
	switch {
	case !b.caller(r).May(needed, topics, topic),
		req.Step == sequencer.DescribeAsWriter && !b.caller(r).May(toRead, topics, topic):
		return "", fmt.Errorf("%s needs the ACLs Read and Write on the topic (%w)", r.Conn.Principal(), kerr.TopicAuthorizationFailed)
	case ident.IsInternal(topic), partition.Config().Validation != nil:
		return "", fmt.Errorf("topic %s is internal or has schema validation; choose another (%w)", topic, kerr.InvalidTopicException)
	case req.BrokerID >= 0:
		return "", kerr.InvalidRequest
	case req.Step == sequencer.Append:
		_, err = checkProduced(new(kmsg.ProduceRequest).MaxVersion(), req.Batch, nil)
	}
	return topic, err
}
