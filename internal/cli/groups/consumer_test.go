package groups

import (
	"testing"

	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func answerConsumer(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
	switch r := resp.(type) {
	case *kmsg.ConsumerGroupDescribeResponse:
		g := kmsg.ConsumerGroupDescribeResponseGroup{Group: req.(*kmsg.ConsumerGroupDescribeRequest).Groups[0]}
		switch g.Group {
		case "mixed":
			moving := kmsg.Assignment{
				TopicPartitions: []kmsg.AssignmentTopicPartition{{Topic: "a-rather-long-topic", Partitions: []int32{1, 0}}},
			}
			g.State, g.AssignmentEpoch = "Reconciling", 3
			g.Members = []kmsg.ConsumerGroupDescribeResponseGroupMember{
				{MemberID: "old", ClientHost: "/h", ClientID: "c", MemberEpoch: 2, Assignment: moving},
				{MemberID: "new", ClientHost: "/h", ClientID: "c", MemberEpoch: 3, TargetAssignment: moving, MemberType: 1},
			}
		case "classic":
			g.ErrorCode = kerr.UnsupportedVersion.Code
		default:
			g.ErrorCode, g.ErrorMessage = kerr.GroupIDNotFound.Code, new("Group live is not a consumer group.")
		}
		r.Groups = append(r.Groups, g)
	case *kmsg.DescribeGroupsResponse:
		g := kmsg.DescribeGroupsResponseGroup{Group: req.(*kmsg.DescribeGroupsRequest).Groups[0], State: "Empty"}
		if g.Group != "classic" {
			g.ErrorCode = kerr.GroupIDNotFound.Code
		}
		r.Groups = append(r.Groups, g)
	default:
		answerListAndDelete("share", req, resp, note)
	}
}

func TestConsumerGroupsToolHandlesBothProtocols(t *testing.T) {
	tooltest.RunCases(t, Command(), answerConsumer, []tooltest.Case{
		{Args: "--list", Out: "other\n"},
		{Args: "--describe --group mixed --members --verbose", Err: "is rebalancing", Out: `
GROUP           CONSUMER-ID     HOST            CLIENT-ID       #PARTITIONS     CURRENT-EPOCH   CURRENT-ASSIGNMENT      TARGET-EPOCH    TARGET-ASSIGNMENT       UPGRADED
mixed           old             /h              c               2               2               a-rather-long-topic:0,1 3               -                       false
mixed           new             /h              c               0               3               -                       3               a-rather-long-topic:0,1 true
`},
		{Args: "--describe --group classic --state", Out: `
GROUP           COORDINATOR (ID)          ASSIGNMENT-STRATEGY  STATE                #MEMBERS
classic         127.0.0.1:PORT_  (1)      -                    Empty                0
`},
		{Args: "--describe --group live --output json", Code: 1, Err: "Group live is not a consumer group."},
	})
}

func TestAnOffsetThatCannotBeReadIsNotReset(t *testing.T) {
	tooltest.RunCases(t, Command(), func(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
		switch r := resp.(type) {
		case *kmsg.OffsetFetchResponse:
			answerStreams(req, resp, note)
			r.Groups[0].Topics[0].Partitions[0].ErrorCode = kerr.UnstableOffsetCommit.Code
		case *kmsg.OffsetCommitResponse:
			answerStreams(req, resp, note)
		default:
			answerConsumer(req, resp, note)
		}
	}, []tooltest.Case{{
		Args: "--reset-offsets --group classic --topic in:0 --to-current --execute --export", Code: 1, Err: "unstable offsets",
	}})
}
