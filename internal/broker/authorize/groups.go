package authorize

import (
	"slices"

	"gregor/internal/broker/response"
	"gregor/internal/metadata/schemausage"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// OnGroups requires op on each group that the request names.
func OnGroups(op kmsg.ACLOperation) Rule {
	return func(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
		may := func(group *string) bool { return c.May(op, groups, *group) }
		switch req := r.(type) {
		case *kmsg.DescribeGroupsRequest:
			kept, denied := response.Split(req.Groups, may)
			req.Groups = kept
			return nil, func(resp kmsg.Response) {
				r := resp.(*kmsg.DescribeGroupsResponse)
				for _, group := range denied {
					out := kmsg.NewDescribeGroupsResponseGroup()
					out.Group, out.ErrorCode, out.AuthorizedOperations = group, kerr.GroupAuthorizationFailed.Code, response.NotRequested
					r.Groups = append(r.Groups, out)
				}
			}
		case *kmsg.DeleteGroupsRequest:
			kept, denied := response.Split(req.Groups, may)
			req.Groups = kept
			return nil, func(resp kmsg.Response) {
				r := resp.(*kmsg.DeleteGroupsResponse)
				for _, group := range denied {
					out := kmsg.NewDeleteGroupsResponseGroup()
					out.Group, out.ErrorCode = group, kerr.GroupAuthorizationFailed.Code
					r.Groups = append(r.Groups, out)
				}
			}
		}
		panic("no groups in " + kmsg.NameForKey(r.Key()))
	}
}

// OnListedGroups leaves out the groups that the client may not describe, unless it may describe the
// cluster.
func OnListedGroups(c *Caller, _ kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	if c.SeesCluster(toDescribe) {
		return nil, nil
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.ListGroupsResponse)
		r.Groups = slices.DeleteFunc(r.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
			// Brokers may always list schema registry groups, because the built-in registry uses
			// them to detect other registries.
			isForBroker := g.ProtocolType == schemausage.GroupProtocol && c.isBroker()
			return !isForBroker && !c.Sees(toDescribe, groups, g.Group)
		})
	}
}

// OnCoordinators requires Describe on each group or transactional id in a FindCoordinator request.
// Finding a share coordinator requires ClusterAction.
func OnCoordinators(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	req := r.(*kmsg.FindCoordinatorRequest)
	var err *kerr.Error
	may := func(key *string) bool {
		switch req.CoordinatorType {
		case response.GroupCoordinator:
			err = kerr.GroupAuthorizationFailed
			return c.May(toDescribe, groups, *key)
		case response.TxnCoordinator:
			err = kerr.TransactionalIDAuthorizationFailed
			return c.May(toDescribe, transactionals, *key)
		case response.ShareCoordinator:
			err = kerr.ClusterAuthorizationFailed
			return c.MayCluster(toAct)
		}
		return true
	}
	if req.Version < 4 {
		if may(&req.CoordinatorKey) {
			return nil, nil
		}
		return refusal(req, err), nil
	}
	kept, denied := response.Split(req.CoordinatorKeys, may)
	req.CoordinatorKeys = kept
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.FindCoordinatorResponse)
		for _, key := range denied {
			out := kmsg.NewFindCoordinatorResponseCoordinator()
			out.Key, out.NodeID, out.Port, out.ErrorCode, out.ErrorMessage = key, -1, -1, err.Code, new("")
			r.Coordinators = append(r.Coordinators, out)
		}
	}
}

// OnOffsets requires Describe on each group and each topic in an OffsetFetch request. If the
// request asks for all topics, the response omits the topics that the client may not describe.
func OnOffsets(c *Caller, r kmsg.Request) (kmsg.Response, func(kmsg.Response)) {
	req := r.(*kmsg.OffsetFetchRequest)
	if req.Version < 8 {
		return c.onOffsetsOfOne(req)
	}
	kept, deniedGroups := response.Split(req.Groups, func(g *kmsg.OffsetFetchRequestGroup) bool {
		return c.May(toDescribe, groups, g.Group)
	})
	req.Groups = kept
	everything, deniedTopics := make([]bool, len(kept)), make([][]kmsg.OffsetFetchRequestGroupTopic, len(kept))
	for i := range kept {
		g := &kept[i]
		everything[i] = g.Topics == nil
		g.Topics, deniedTopics[i] = response.Split(g.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) bool {
			return !c.resolve(req.Version >= 10, &t.Topic, t.TopicID) || c.May(toDescribe, topics, t.Topic)
		})
	}
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetFetchResponse)
		for i := range r.Groups {
			g := &r.Groups[i]
			switch {
			case g.ErrorCode != 0:
			case everything[i]:
				g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
					// The coordinator fills in t.Topic even for versions that identify topics by
					// id.
					return !c.Sees(toDescribe, topics, t.Topic)
				})
			default:
				g.Topics = append(g.Topics, response.FailedOffsets(deniedTopics[i], topicDenied)...)
			}
		}
		for _, g := range deniedGroups {
			out := kmsg.NewOffsetFetchResponseGroup()
			out.Group, out.ErrorCode = g.Group, kerr.GroupAuthorizationFailed.Code
			r.Groups = append(r.Groups, out)
		}
	}
}

// onOffsetsOfOne implements OnOffsets for the versions before 8, which name a single group.
func (c *Caller) onOffsetsOfOne(req *kmsg.OffsetFetchRequest) (kmsg.Response, func(kmsg.Response)) {
	if !c.May(toDescribe, groups, req.Group) {
		return refusal(req, kerr.GroupAuthorizationFailed), nil
	}
	if req.Topics == nil {
		return nil, func(resp kmsg.Response) {
			r := resp.(*kmsg.OffsetFetchResponse)
			r.Topics = slices.DeleteFunc(r.Topics, func(t kmsg.OffsetFetchResponseTopic) bool {
				return !c.Sees(toDescribe, topics, t.Topic)
			})
		}
	}
	kept, denied := response.Split(req.Topics, func(t *kmsg.OffsetFetchRequestTopic) bool { return c.May(toDescribe, topics, t.Topic) })
	req.Topics = kept
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.OffsetFetchResponse)
		if r.ErrorCode == 0 {
			r.Topics = append(r.Topics, failedOffsetsOfOne(denied, topicDenied)...)
		}
	}
}

func failedOffsetsOfOne(topics []kmsg.OffsetFetchRequestTopic, code int16) []kmsg.OffsetFetchResponseTopic {
	return response.AnswerAll(topics, func(t *kmsg.OffsetFetchRequestTopic) kmsg.OffsetFetchResponseTopic {
		out := kmsg.NewOffsetFetchResponseTopic()
		out.Topic = t.Topic
		out.Partitions = response.AnswerAll(t.Partitions, func(p *int32) kmsg.OffsetFetchResponseTopicPartition {
			return kmsg.OffsetFetchResponseTopicPartition{Partition: *p, Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: code}
		})
		return out
	})
}
