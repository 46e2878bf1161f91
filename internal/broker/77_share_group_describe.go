package broker

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/lists"
	"gregor/internal/broker/authorize"
	"gregor/internal/broker/response"
	"gregor/internal/coordinator/group"
	"gregor/internal/network/server"
)

// ShareGroupDescribe: version 1 (KIP-932).
func (b *Broker) shareGroupDescribe(_ context.Context, r *server.Request) {
	req, c := r.Body.(*kmsg.ShareGroupDescribeRequest), b.caller(r)
	describe := func(id *string) kmsg.ShareGroupDescribeResponseGroup {
		g := kmsg.ShareGroupDescribeResponseGroup{GroupID: *id, AuthorizedOperations: response.NotRequested}
		one := &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{*id}}
		switch resp, err := describeGroup[*kmsg.ShareGroupDescribeResponse](b, c, group.Share, *id, one); {
		case err != nil:
			g.ErrorCode = err.Code
		case !c.MayDescribeAll(topicsOfShareGroup(&resp.Groups[0])):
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
		// Describe each group only once. Otherwise a small request could cause a huge response by
		// repeating a group id.
		return &kmsg.ShareGroupDescribeResponse{Groups: response.AnswerAll(lists.Distinct(req.GroupIDs), describe)}
	})
}

func topicsOfShareGroup(g *kmsg.ShareGroupDescribeResponseGroup) (names []string) {
	for _, m := range g.Members {
		for _, t := range m.Assignment.TopicPartitions {
			names = append(names, t.Topic)
		}
	}
	return names
}
