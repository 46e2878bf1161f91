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

// StreamsGroupDescribe: versions 0-1 (KIP-1071). Version 1 adds topology descriptions (KIP-1331)
// and the assignor (KIP-1357).
func (b *Broker) streamsGroupDescribe(_ context.Context, r *server.Request) {
	req, c := r.Body.(*kmsg.StreamsGroupDescribeRequest), b.caller(r)
	describe := func(id *string) kmsg.StreamsGroupDescribeResponseGroup {
		g := kmsg.StreamsGroupDescribeResponseGroup{Group: *id, AuthorizedOperations: response.NotRequested}
		one := &kmsg.StreamsGroupDescribeRequest{Groups: []string{*id}, IncludeTopologyDescription: req.IncludeTopologyDescription}
		switch resp, err := describeGroup[*kmsg.StreamsGroupDescribeResponse](b, c, group.Streams, *id, one); {
		case err != nil:
			g.ErrorCode = err.Code
		case !c.MayDescribeAll(topicsOfStreamsGroup(&resp.Groups[0])):
			g.ErrorCode, g.ErrorMessage =
				kerr.TopicAuthorizationFailed.Code, new("The described group uses topics that the client is not authorized to describe.")
		default:
			g = resp.Groups[0]
			if req.IncludeAuthorizedOperations && g.ErrorCode == 0 {
				g.AuthorizedOperations = c.Operations(authorize.GroupOperations, groups, *id)
			}
		}
		return g
	}
	b.answerOnWorker(r, func() kmsg.Response {
		// Drop duplicate group ids, so that a small request cannot cause a huge response.
		return &kmsg.StreamsGroupDescribeResponse{Groups: response.AnswerAll(lists.Distinct(req.Groups), describe)}
	})
}

func topicsOfStreamsGroup(g *kmsg.StreamsGroupDescribeResponseGroup) (names []string) {
	if g.Topology == nil {
		return nil
	}
	for _, s := range g.Topology.Subtopologies {
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		for _, t := range slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics) {
			names = append(names, t.Topic)
		}
	}
	return names
}
