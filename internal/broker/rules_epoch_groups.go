package broker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group"
	"gregor/internal/coordinator/group/topology"
	"gregor/internal/coordinator/sharestate"
)

// onSubscription needs Describe on each topic that a heartbeat names.
func onSubscription(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.mayDescribeAll(subscribedTopics(req)) {
		return nil, nil
	}
	return refusal(req, kerr.TopicAuthorizationFailed), nil
}

func subscribedTopics(request kmsg.Request) []string {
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

func (c caller) mayDescribeAll(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !c.may(toDescribe, topics, name) })
}

// onSharedTopics needs Read on each topic whose offsets are changed in a share group.
func onSharedTopics(c *caller, request kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	text := new(denial(kerr.TopicAuthorizationFailed))
	if req, ok := request.(*kmsg.DeleteShareGroupOffsetsRequest); ok {
		kept, denied := split(req.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) bool { return c.may(toRead, topics, t.Topic) })
		req.Topics = kept
		return nil, func(resp kmsg.Response) {
			for r := resp.(*kmsg.DeleteShareGroupOffsetsResponse); r.ErrorCode == 0 && len(denied) > 0; denied = denied[1:] {
				r.Topics = append(r.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: denied[0].Topic, ErrorCode: noTopic, ErrorMessage: text})
			}
		}
	}
	req := request.(*kmsg.AlterShareGroupOffsetsRequest)
	kept, denied := split(req.Topics, func(t *kmsg.AlterShareGroupOffsetsRequestTopic) bool { return c.may(toRead, topics, t.Topic) })
	req.Topics = kept
	return nil, func(resp kmsg.Response) {
		for r := resp.(*kmsg.AlterShareGroupOffsetsResponse); r.ErrorCode == 0 && len(denied) > 0; denied = denied[1:] {
			t := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: denied[0].Topic}
			for _, p := range denied[0].Partitions {
				t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: noTopic, ErrorMessage: text})
			}
			r.Topics = append(r.Topics, t)
		}
	}
}

// onShareState needs ClusterAction. These responses have their errors in the partitions.
func onShareState(c *caller, req kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.mayCluster(toAct) {
		return nil, nil
	}
	return sharestate.Answer(req, func(sharestate.Event) sharestate.Result {
		return sharestate.Result{Err: kerr.ClusterAuthorizationFailed, Text: denial(kerr.ClusterAuthorizationFailed)}
	}), nil
}
