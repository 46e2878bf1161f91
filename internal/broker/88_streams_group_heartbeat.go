package broker

import (
	"context"
	"fmt"
	"strings"

	"gregor/internal/base/lists"
	"gregor/internal/broker/authorize"
	"gregor/internal/broker/response"
	"gregor/internal/controller"
	"gregor/internal/coordinator/group"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// StreamsGroupHeartbeat: versions 0-1 (KIP-1071; KIP-1331 topology descriptions in 1).
func (b *Broker) streamsGroupHeartbeat(_ context.Context, r *server.Request) {
	refuse := func(format string, names []string) {
		resp := group.Response(r.Body, kerr.StreamsInvalidTopology).(*kmsg.StreamsGroupHeartbeatResponse)
		resp.ErrorMessage = new(controller.ClipText(fmt.Sprintf(format, strings.Join(names, ","))))
		r.Reply(resp)
	}
	names, internal := response.Split(lists.Distinct(authorize.SubscribedTopics(r.Body)), func(name *string) bool {
		return !ident.IsInternal(*name)
	})
	switch _, invalid := response.Split(names, func(name *string) bool { return metadata.ValidateTopicName(*name) == nil }); {
	case internal != nil:
		refuse("Use of Kafka internal topics %s in a Kafka Streams topology is prohibited.", internal)
	case invalid != nil:
		refuse("Topic names %s are not valid topic names.", invalid)
	default:
		b.askGroup(r, group.Streams)
	}
}
