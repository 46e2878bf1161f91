package broker

import (
	"context"
	"slices"

	"gregor/internal/network/server"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OffsetDelete: version 0 (KIP-496). The handler fails unknown partitions itself, and passes the
// rest to the group coordinator. It asks the coordinator even if no partition is left, so that the
// client gets group errors such as GROUP_ID_NOT_FOUND.
func (b *Broker) offsetDelete(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.OffsetDeleteRequest)
	image := b.image()
	resp := kmsg.NewPtrOffsetDeleteResponse()
	// As in Kafka, the response omits topics without partitions.
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.OffsetDeleteRequestTopic) bool { return len(t.Partitions) == 0 })
	resp.Topics = make([]kmsg.OffsetDeleteResponseTopic, len(req.Topics))
	var known []kmsg.OffsetDeleteRequestTopic
	// unanswered has one response entry for each partition that is forwarded to the coordinator, in
	// the same order.
	var unanswered []*kmsg.OffsetDeleteResponseTopicPartition
	for i := range req.Topics {
		topic, rt := &req.Topics[i], &resp.Topics[i]
		rt.Topic = topic.Topic
		rt.Partitions = make([]kmsg.OffsetDeleteResponseTopicPartition, len(topic.Partitions))
		forwarded := kmsg.NewOffsetDeleteRequestTopic()
		forwarded.Topic = topic.Topic
		for j := range topic.Partitions {
			p, rp := topic.Partitions[j], &rt.Partitions[j]
			rp.Partition = p.Partition
			if image.Partition(topic.Topic, p.Partition) == nil {
				rp.ErrorCode = kerr.UnknownTopicOrPartition.Code
				continue
			}
			forwarded.Partitions = append(forwarded.Partitions, p)
			unanswered = append(unanswered, rp)
		}
		if len(forwarded.Partitions) > 0 {
			known = append(known, forwarded)
		}
	}
	req.Topics = known
	b.groups.OffsetDelete(groupCaller(r), req, func(answer *kmsg.OffsetDeleteResponse) {
		if answer.ErrorCode != 0 {
			r.Reply(answer)
			return
		}
		for i := range answer.Topics {
			for j := range answer.Topics[i].Partitions {
				unanswered[0].ErrorCode = answer.Topics[i].Partitions[j].ErrorCode
				unanswered = unanswered[1:]
			}
		}
		r.Reply(resp)
	})
}
