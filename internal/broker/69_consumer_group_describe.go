package broker

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/lists"
	"gregor/internal/broker/authorize"
	"gregor/internal/broker/response"
	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
)

// ConsumerGroupDescribe: versions 0-1 (KIP-848; KIP-1099 member types in 1).
func (b *Broker) consumerGroupDescribe(_ context.Context, r *server.Request) {
	req, c := r.Body.(*kmsg.ConsumerGroupDescribeRequest), b.caller(r)
	describe := func(id *string) kmsg.ConsumerGroupDescribeResponseGroup {
		g := kmsg.ConsumerGroupDescribeResponseGroup{Group: *id, AuthorizedOperations: response.NotRequested}
		one := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{*id}}
		switch resp, err := describeGroup[*kmsg.ConsumerGroupDescribeResponse](b, c, group.Consumer, *id, one); {
		case err != nil:
			g.ErrorCode = err.Code
		case !c.MayDescribeAll(topicsOfConsumerGroup(&resp.Groups[0])):
			g.ErrorCode, g.ErrorMessage = kerr.TopicAuthorizationFailed.Code, new(hiddenTopicsText)
		default:
			g = resp.Groups[0]
			if req.IncludeAuthorizedOperations && g.ErrorCode == 0 {
				g.AuthorizedOperations = c.Operations(authorize.GroupOperations, groups, *id)
			}
		}
		return g
	}
	b.answerOnWorker(r, func() kmsg.Response {
		// Describe each group only once. Otherwise a small request that repeats a group id could
		// cause a huge response.
		return &kmsg.ConsumerGroupDescribeResponse{Groups: response.AnswerAll(lists.Distinct(req.Groups), describe)}
	})
}

func topicsOfConsumerGroup(g *kmsg.ConsumerGroupDescribeResponseGroup) (names []string) {
	for _, m := range g.Members {
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			names = append(names, t.Topic)
		}
	}
	return names
}
