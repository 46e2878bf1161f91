package broker

import (
	"context"
	"sync/atomic"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// laggingBroker is a fake broker that reports an old metadata offset twice, and the newest one from
// the third request on.
type laggingBroker struct {
	asked  atomic.Int32
	silent atomic.Bool
}

func (b *laggingBroker) Request(ctx context.Context, _ kmsg.Request) (kmsg.Response, error) {
	var offset int64
	if b.asked.Add(1) >= 3 {
		offset = 1000
	}
	if b.silent.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	wire.SetMetadataOffset(&resp.UnknownTags, offset)
	return resp, nil
}

// acceptSettings returns a successful response to an AlterConfigs or IncrementalAlterConfigs
// request for one resource. It returns nil for other requests.
func acceptSettings(req kmsg.Request) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.AlterConfigsRequest:
		result := kmsg.AlterConfigsResponseResource{
			ResourceType: req.Resources[0].ResourceType, ResourceName: req.Resources[0].ResourceName,
		}
		return &kmsg.AlterConfigsResponse{Resources: []kmsg.AlterConfigsResponseResource{result}}
	case *kmsg.IncrementalAlterConfigsRequest:
		result := kmsg.IncrementalAlterConfigsResponseResource{
			ResourceType: req.Resources[0].ResourceType, ResourceName: req.Resources[0].ResourceName,
		}
		return &kmsg.IncrementalAlterConfigsResponse{Resources: []kmsg.IncrementalAlterConfigsResponseResource{result}}
	}
	return nil
}

func TestChangeOfAGroupIsAnsweredWhenTheOtherBrokersHaveIt(t *testing.T) {
	const group = kmsg.ConfigResourceTypeGroupConfig
	change := func(kind kmsg.ConfigResourceType, validateOnly bool) kmsg.Request {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kind, ResourceName: "a"}
		return &kmsg.IncrementalAlterConfigsRequest{
			ValidateOnly: validateOnly, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource},
		}
	}
	replacement := &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: group, ResourceName: "a"}}}
	for _, c := range []struct {
		name           string
		req            kmsg.Request
		fenced, silent bool
		questions      int32
	}{
		{name: "a change", req: change(group, false), questions: 3},
		{name: "a replacement", req: replacement, questions: 3},
		{name: "a silent broker", req: change(group, false), silent: true, questions: 1},
		{name: "a fenced broker", req: change(group, false), fenced: true},
		{name: "only a validation", req: change(group, true)},
		{name: "a topic", req: change(kmsg.ConfigResourceTypeTopic, false)},
	} {
		t.Run(c.name, func(t *testing.T) {
			tb := startBroker(t, nil)
			tb.publish(&metadata.RegisterBrokerRecord{BrokerID: 2, Fenced: c.fenced})
			tb.other.silent.Store(c.silent)
			tb.dial().Ask(1, c.req)
			if got := tb.other.asked.Load(); got != c.questions {
				t.Errorf("before the answer the other broker was asked %d times, want %d", got, c.questions)
			}
		})
	}
}
