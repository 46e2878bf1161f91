package authorize

import (
	"slices"

	"gregor/internal/broker/response"
	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/sharestate"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnSubscription requires Describe on each topic that a heartbeat names.
func OnSubscription(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.MayDescribeAll(SubscribedTopics(req)) {
		return nil, nil
	}
	return refusal(req, kerr.TopicAuthorizationFailed), nil
}

// SubscribedTopics returns the topics that a heartbeat names.
func SubscribedTopics(request kmsg.Request) []string {
	switch req := request.(type) {
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return req.SubscribedTopicNames
	case *kmsg.ShareGroupHeartbeatRequest:
		return req.SubscribedTopicNames
	case *kmsg.StreamsGroupHeartbeatRequest:
		if req.Topology != nil {
			return slices.Collect(topology.Topics(group.Subtopologies(req.Topology)))
		}
	}
	return nil
}

// MayDescribeAll reports whether the client may describe all of the named topics.
func (c Caller) MayDescribeAll(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !c.May(toDescribe, topics, name) })
}

// OnSharedTopics requires Read on each topic whose offsets are changed in a share group.
func OnSharedTopics(c *Caller, request kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	text := new(Denial(kerr.TopicAuthorizationFailed))
	if req, ok := request.(*kmsg.DeleteShareGroupOffsetsRequest); ok {
		kept, denied := response.Split(req.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) bool {
			return c.May(toRead, topics, t.Topic)
		})
		req.Topics = kept
		return nil, func(resp kmsg.Response) {
			for r := resp.(*kmsg.DeleteShareGroupOffsetsResponse); r.ErrorCode == 0 && len(denied) > 0; denied = denied[1:] {
				r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{
					Topic: denied[0].Topic, ErrorCode: topicDenied, ErrorMessage: text,
				})
			}
		}
	}
	req := request.(*kmsg.AlterShareGroupOffsetsRequest)
	kept, denied := response.Split(req.Topics, func(t *kmsg.AlterShareGroupOffsetsRequestTopic) bool {
		return c.May(toRead, topics, t.Topic)
	})
	req.Topics = kept
	return nil, func(resp kmsg.Response) {
		for r := resp.(*kmsg.AlterShareGroupOffsetsResponse); r.ErrorCode == 0 && len(denied) > 0; denied = denied[1:] {
			t := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: denied[0].Topic}
			for _, p := range denied[0].Partitions {
				t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
					Partition: p.Partition, ErrorCode: topicDenied, ErrorMessage: text,
				})
			}
			r.Topics = append(r.Topics, t)
		}
	}
}

// OnShareState requires ClusterAction. It reports a denial for each partition, because the share
// state responses have no top-level error code.
func OnShareState(c *Caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.MayCluster(toAct) {
		return nil, nil
	}
	return sharestate.Answer(req, func(sharestate.Event) sharestate.Result {
		return sharestate.Result{Err: kerr.ClusterAuthorizationFailed, Text: Denial(kerr.ClusterAuthorizationFailed)}
	}), nil
}
