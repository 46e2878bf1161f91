package broker

import (
	"context"
	"iter"
	"slices"

	"gregor/internal/broker/authorize"
	"gregor/internal/broker/clientview"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeTopicPartitions: version 0 (KIP-966). Topics are sorted by name. A response contains at
// most max.request.partition.size.limit partitions, and a cursor at which the next request
// continues.
func (b *Broker) describeTopicPartitions(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeTopicPartitionsRequest)
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	image := b.image()
	limit := max(min(b.config.Load().Int("max.request.partition.size.limit"), int(req.ResponsePartitionLimit)), 1)

	first, partition := "", 0
	if c := req.Cursor; c != nil {
		listed := len(req.Topics) == 0 || slices.ContainsFunc(req.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool {
			return t.Topic == c.Topic
		})
		if c.Partition < 0 || !listed {
			r.Reply(badCursor(req))
			return
		}
		first, partition = c.Topic, int(c.Partition)
	}

	c := b.caller(r)
	for name, t := range topicsFrom(image, req.Topics, first) {
		if len(req.Topics) == 0 && !c.Sees(toDescribe, topics, name) {
			continue
		}
		if len(req.Topics) > 0 && !c.May(toDescribe, topics, name) {
			m := kmsg.NewDescribeTopicPartitionsResponseTopic()
			m.Topic, m.ErrorCode = &name, topicDenied
			resp.Topics = append(resp.Topics, m)
			continue
		}
		if limit == 0 {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name}
			break
		}
		from := 0
		if name == first {
			from = partition
		}
		m := kmsg.NewDescribeTopicPartitionsResponseTopic()
		m.Topic, m.IsInternal, m.AuthorizedOperations = &name, ident.IsInternal(name), c.Operations(authorize.TopicOperations, topics, name)
		if t == nil {
			m.ErrorCode = kerr.UnknownTopicOrPartition.Code
			if metadata.ValidateTopicName(name) != nil {
				m.ErrorCode = kerr.InvalidTopicException.Code
			}
			resp.Topics = append(resp.Topics, m)
			continue
		}
		m.TopicID = t.ID
		to := min(from+limit, len(t.Partitions))
		for id := from; id < to; id++ {
			m.Partitions = append(m.Partitions, describePartition(image, t.Partitions[id], int32(id), r.Conn.Listener()))
		}
		limit -= max(to-from, 0)
		resp.Topics = append(resp.Topics, m)
		if to < len(t.Partitions) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: int32(to)}
			break
		}
	}
	r.Reply(resp)
}

// badCursor returns the response to a request with an invalid cursor. Every topic gets the error,
// because the response has no top-level error code.
func badCursor(req *kmsg.DescribeTopicPartitionsRequest) *kmsg.DescribeTopicPartitionsResponse {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	for i := range req.Topics {
		t := kmsg.NewDescribeTopicPartitionsResponseTopic()
		t.Topic, t.ErrorCode = &req.Topics[i].Topic, kerr.InvalidRequest.Code
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// topicsFrom yields the requested topics in order of their names. It skips names that sort before
// the given one. An empty list selects all topics. An unknown name is yielded with a nil topic.
func topicsFrom(
	image *metadata.Image, requested []kmsg.DescribeTopicPartitionsRequestTopic, first string,
) iter.Seq2[string, *metadata.Topic] {
	return func(yield func(string, *metadata.Topic) bool) {
		if len(requested) == 0 {
			for t := range image.TopicsFrom(first) {
				if !yield(t.Name, t) {
					return
				}
			}
			return
		}
		var names []string
		for _, t := range requested {
			if t.Topic >= first {
				names = append(names, t.Topic)
			}
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			if !yield(name, image.Topic(name)) {
				return
			}
		}
	}
}

func describePartition(
	image *metadata.Image, p *metadata.Partition, id int32, listener string,
) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	m := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
	state := clientview.StateOf(image, p, listener)
	m.Partition, m.LeaderID, m.LeaderEpoch = id, state.Leader, p.LeaderEpoch
	m.Replicas, m.ISR, m.OfflineReplicas = p.Replicas, p.ISR, state.Offline
	m.EligibleLeaderReplicas, m.LastKnownELR = p.ELR, p.LastKnownELR
	if m.EligibleLeaderReplicas == nil {
		m.EligibleLeaderReplicas = []int32{} // null would tell the client that the list is unknown
	}
	if m.LastKnownELR == nil {
		m.LastKnownELR = []int32{}
	}
	m.ErrorCode = state.ErrorCode
	return m
}
