package groups

import (
	"testing"

	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerShare fills in the responses of a fake broker with three groups: the share group "live"
// with one member, the empty share group "idle", and the consumer group "other".
func answerShare(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
	switch r := resp.(type) {
	case *kmsg.ShareGroupDescribeResponse:
		g := kmsg.ShareGroupDescribeResponseGroup{
			GroupID: req.(*kmsg.ShareGroupDescribeRequest).GroupIDs[0], GroupState: "Empty", GroupEpoch: 4, AssignmentEpoch: 3,
		}
		switch g.GroupID {
		case "live":
			m := kmsg.ShareGroupDescribeResponseGroupMember{MemberID: "m", ClientID: "a\nb", ClientHost: "/h", MemberEpoch: 2}
			m.Assignment.TopicPartitions = []kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{{Topic: "a",
				Partitions: []int32{1, 0}}}
			g.GroupState, g.Members = "Stable", append(g.Members, m)
		case "none":
			g.ErrorCode, g.ErrorMessage = kerr.GroupIDNotFound.Code, new("Group none not found.")
		}
		r.Groups = append(r.Groups, g)
	case *kmsg.DescribeShareGroupOffsetsResponse:
		type partitions = []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
		r.Groups = []kmsg.DescribeShareGroupOffsetsResponseGroup{{Topics: []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{
			{Topic: "b", Partitions: partitions{{StartOffset: -1, Lag: -1}}},
			{Topic: "a", Partitions: partitions{{StartOffset: 4, LeaderEpoch: 1, Lag: 6}}},
		}}}
	case *kmsg.AlterShareGroupOffsetsResponse:
		for _, t := range req.(*kmsg.AlterShareGroupOffsetsRequest).Topics {
			if t.Topic == "secret" {
				r.Topics = append(r.Topics, kmsg.AlterShareGroupOffsetsResponseTopic{
					Topic: t.Topic, Partitions: []kmsg.AlterShareGroupOffsetsResponseTopicPartition{
						{ErrorCode: kerr.TopicAuthorizationFailed.Code},
					},
				})
				continue
			}
			note("%s=%d", t.Topic, t.Partitions[0].StartOffset)
		}
	case *kmsg.DeleteShareGroupOffsetsResponse:
		r.Topics = []kmsg.DeleteShareGroupOffsetsResponseTopic{{Topic: "a"}, {Topic: "b", ErrorCode: kerr.UnknownTopicOrPartition.Code}}
	default:
		answerListAndDelete("share", req, resp, note)
	}
}

func answerListAndDelete(groupType string, req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
	switch r := resp.(type) {
	case *kmsg.ListGroupsResponse:
		r.Groups = []kmsg.ListGroupsResponseGroup{
			{Group: "live", GroupType: groupType, GroupState: "Stable"},
			{Group: "idle", GroupType: groupType, GroupState: "Empty"},
			{Group: "other", GroupType: "consumer", GroupState: "Empty"},
		}
	case *kmsg.DeleteGroupsResponse:
		for _, group := range req.(*kmsg.DeleteGroupsRequest).Groups {
			note("delete group %s", group)
			r.Groups = append(r.Groups, kmsg.DeleteGroupsResponseGroup{Group: group})
		}
	}
}

func TestShareToolDescribesAndChangesGroups(t *testing.T) {
	tooltest.RunCases(t, ShareCommand(), answerShare, []tooltest.Case{
		{Args: "--list", Out: "idle\nlive\n"},
		{Args: "--list --state stable", Out: "GROUP           STATE\nlive            Stable\n"},
		{Args: "--describe --group live --verbose", Out: `
GROUP           TOPIC           PARTITION  LEADER-EPOCH  START-OFFSET  LAG
live            a               0          1             4             6
live            b               0          -             -             -
`},
		{Args: "--describe --all-groups --members --verbose", Err: "'idle' has no active members", Out: `
GROUP           CONSUMER-ID     HOST            CLIENT-ID       #PARTITIONS  MEMBER-EPOCH  ASSIGNMENT
live            m               /h              a\u000ab        2            2             a:0,1
`},
		{Args: "--describe --group live --state --verbose", Out: `
GROUP           COORDINATOR (ID)          STATE           GROUP-EPOCH  ASSIGNMENT-EPOCH  #MEMBERS
live            127.0.0.1:PORT_  (1)      Stable          4            3                 1
`},
		{Args: "--describe --group none --output json", Code: 1, Err: "GroupIdNotFoundException: Group none not found."},
		{Args: "--reset-offsets --group idle --all-topics --to-current --execute --export", Out: "a,0,4\nb,0,10\n\n", Changes: "a=4; b=10"},
		{Args: "--reset-offsets --group none --topic a --to-offset 0 --dry-run --export", Out: "a,0,2\n\n"},
		{Args: "--reset-offsets --group live --topic a --to-latest --execute", Code: 1, Err: "Share group 'live' is not empty."},
		{Args: "--reset-offsets --group idle --topic secret --to-latest --execute", Code: 1, Out: `
Error: Executing share group command failed due to Topic authorization failed. Failed altering group offsets for the following partitions: [secret-0]
`},
		{Args: "--delete-offsets --group idle --topic b --topic a", Out: `
TOPIC           STATUS
a               Successful
b               Error: This server does not host this topic-partition.
`},
		{Args: "--delete --group idle --group live --group other", Code: 1, Changes: "delete group idle", Out: `
Error: Deletion of some share groups failed:
* Group 'live' could not be deleted due to: org.apache.kafka.common.errors.GroupNotEmptyException: Share group 'live' is not EMPTY.
* Group 'other' could not be deleted due to: org.apache.kafka.common.errors.GroupIdNotFoundException: Group 'other' is not a share group.

These share groups were deleted successfully: 'idle'
`},
		{Args: "--list --state Assigning", Code: 1, Err: "Invalid state list"},
		{Args: "--delete --group idle --dry-run", Code: 1, Err: "can't be used with"},
		{Args: "--delete --group idle --topic a", Code: 1, Err: "does not take the options"},
		{Args: "--delete-offsets --group idle --topic a:0", Code: 1, Err: "whole topics"},
		{Args: "--reset-offsets --group idle --topic a --to-latest", Code: 1, Err: "[execute] or [dry-run]"},
		{Args: "--reset-offsets --group idle --topic a --shift-by 1", Code: 1, Err: "not a recognized option"},
	})
}

func TestCoordinatorThatLoadsIsAskedAgain(t *testing.T) {
	loaded := false
	tooltest.RunCases(t, ShareCommand(), func(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
		answerShare(req, resp, note)
		if r, ok := resp.(*kmsg.DeleteShareGroupOffsetsResponse); ok && !loaded {
			r.ErrorCode, loaded = kerr.CoordinatorLoadInProgress.Code, true
		}
	}, []tooltest.Case{{Args: "--delete-offsets --group idle --topic a", Out: "\nTOPIC           STATUS\na               Successful\n"}})
}
