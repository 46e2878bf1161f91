package follow

import (
	"context"
	"slices"
	"strings"
	"testing"

	"gregor/internal/coordinator"
	"gregor/internal/mirror/source"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// hidingCluster is Apache Kafka with a hidden __consumer_offsets of 50 partitions. Broker 1
// coordinates all groups that have a coordinator.
type hidingCluster struct {
	listed   []string
	mayAsk   func(group string) bool
	isOrphan func(partition int32) bool
}

func (c hidingCluster) to(broker int32) kmsg.Requestor {
	return request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		switch req := req.(type) {
		case *kmsg.MetadataRequest:
			return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}}, nil
		case *kmsg.OffsetFetchRequest:
			resp := &kmsg.OffsetFetchResponse{Version: 8}
			for _, g := range req.Groups {
				answer := kmsg.OffsetFetchResponseGroup{Group: g.Group}
				if !c.mayAsk(g.Group) {
					answer.ErrorCode = kerr.GroupAuthorizationFailed.Code
				} else if broker != 1 || c.isOrphan(coordinator.PartitionOf(g.Group, 50)) {
					answer.ErrorCode = kerr.NotCoordinator.Code
				}
				resp.Groups = append(resp.Groups, answer)
			}
			return resp, nil
		}
		resp := kmsg.NewPtrListGroupsResponse()
		for _, name := range c.listed {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{Group: name})
		}
		return resp, nil
	})
}

func TestAGroupThatWasNeverCopiedIsNotOverlooked(t *testing.T) {
	wildcard := func(string) bool { return true }
	prefix := func(group string) bool { return strings.HasPrefix(group, "shop-") }
	literal := func(group string) bool { return group == "shop-billing" }
	none := func(int32) bool { return false }
	one := func(partition int32) bool { return partition == 37 }
	all := func(int32) bool { return true }
	listed := []string{"shop-billing"}
	for name, c := range map[string]struct {
		source           hidingCluster
		isRefused, warns bool
	}{
		"all coordinators answer":     {hidingCluster{listed, wildcard, none}, false, false},
		"one is missing":              {hidingCluster{nil, wildcard, one}, true, false},
		"only a prefix is allowed":    {hidingCluster{listed, prefix, one}, true, false},
		"only one group is allowed":   {hidingCluster{listed, literal, one}, false, true},
		"no group has ever been used": {hidingCluster{nil, wildcard, all}, false, true},
		"all have just gone":          {hidingCluster{listed, wildcard, all}, true, false},
	} {
		r := firstRound(t, groupCluster{offsetsTopic: kerr.TopicAuthorizationFailed}, groupCluster{})
		r.atSource = c.source.to
		_, areListed := r.readGroups(t.Context())
		if areListed == c.isRefused || (len(r.Errors) > 0) != c.isRefused || (len(r.Warnings) > 0) != c.warns {
			t.Errorf("%s: got the errors %q and the warnings %q, complete: %t", name, r.Errors, r.Warnings, areListed)
		}
	}
}

func TestTheMadeUpGroupsCoverAllPartitions(t *testing.T) {
	for _, prefix := range []string{madeUpPart, "grüße" + madeUpPart} {
		for _, partitions := range []int32{1, 31, 50, madeUpGroups} {
			for wanted := range partitions {
				isInWanted := func(g source.Group) bool { return coordinator.PartitionOf(g.Name, partitions) == wanted }
				if !slices.ContainsFunc(groupsOfAllPartitions(prefix), isInWanted) {
					t.Fatalf("no group with the prefix %q is in partition %d of %d", prefix, wanted, partitions)
				}
			}
		}
	}
}
