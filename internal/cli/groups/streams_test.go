package groups

import (
	"testing"

	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describedStreams returns the description of a streams group. Besides its real changelog topic,
// its topology lists an input topic and another application's topic as changelogs.
func describedStreams(name string) kmsg.StreamsGroupDescribeResponseGroup {
	g := kmsg.StreamsGroupDescribeResponseGroup{
		Group: name, State: "Empty", Epoch: 4, AssignmentEpoch: 3,
		AssignorName: new("sticky"), TopologyDescriptionStatus: topologyNotStored,
	}
	g.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{
		Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{{
			SubtopologyID: "0", SourceTopics: []string{"in", "unread"},
			RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "idle-repartition"}},
			StateChangelogTopics:    []kmsg.TopicInfo{{Topic: "idle-s-changelog"}, {Topic: "in"}, {Topic: "x-changelog"}},
		}},
	}
	switch name {
	case "live":
		m := kmsg.StreamsGroupDescribeResponseGroupMember{MemberID: "m", ProcessID: "p", ClientID: "c"}
		m.Assignment.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{1, 0}}}
		m.Assignment.StandbyTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{2}}}
		g.State, g.Members, g.TopologyDescriptionStatus = "Stable", append(g.Members, m), topologyAvailable
		source := kmsg.TopologyDescriptionNode{Name: "a", NodeType: 1, SourceTopics: []string{"in"}, Successors: []string{"b"}}
		g.TopologyDescription = &kmsg.StreamsGroupDescribeResponseGroupTopologyDescription{
			Subtopologies: []kmsg.TopologyDescriptionSubtopology{
				{SubtopologyID: "0", Nodes: []kmsg.TopologyDescriptionNode{source, {Name: "b", NodeType: 3}}},
			},
			GlobalStores: []kmsg.TopologyDescriptionGlobalStore{
				{Source: source, Processor: kmsg.TopologyDescriptionNode{Name: "b", NodeType: 2, Stores: []string{"s"}}},
			},
		}
	case "other":
		g.ErrorCode, g.ErrorMessage = kerr.GroupIDNotFound.Code, new("Group other is not a streams group.")
	}
	return g
}

func answerStreams(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
	switch r := resp.(type) {
	case *kmsg.StreamsGroupDescribeResponse:
		r.Groups = append(r.Groups, describedStreams(req.(*kmsg.StreamsGroupDescribeRequest).Groups[0]))
	case *kmsg.OffsetFetchResponse:
		g := kmsg.OffsetFetchResponseGroup{Group: req.(*kmsg.OffsetFetchRequest).Groups[0].Group}
		for _, topic := range []string{"in", "idle-repartition"} {
			g.Topics = append(g.Topics, kmsg.OffsetFetchResponseGroupTopic{
				Topic: topic, TopicID: tooltest.TopicID(topic), Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 7}},
			})
		}
		r.Groups = append(r.Groups, g)
	case *kmsg.OffsetCommitResponse:
		for _, t := range req.(*kmsg.OffsetCommitRequest).Topics {
			note("commit %d", t.Partitions[0].Offset)
			r.Topics = append(r.Topics, kmsg.OffsetCommitResponseTopic{
				Topic: t.Topic, TopicID: t.TopicID, Partitions: []kmsg.OffsetCommitResponseTopicPartition{{}},
			})
		}
	case *kmsg.OffsetDeleteResponse:
		for _, t := range req.(*kmsg.OffsetDeleteRequest).Topics {
			note("delete offsets of %s", t.Topic)
		}
	case *kmsg.DeleteTopicsResponse:
		for _, t := range req.(*kmsg.DeleteTopicsRequest).Topics {
			note("delete %s", *t.Topic)
			r.Topics = append(r.Topics, kmsg.DeleteTopicsResponseTopic{Topic: t.Topic})
		}
	default:
		answerListAndDelete("streams", req, resp, note)
	}
}

func TestStreamsToolDescribesAndChangesGroups(t *testing.T) {
	const reset = "--reset-offsets --export --shift-by -1 --delete-internal-topic idle-s-changelog "
	tooltest.RunCases(t, StreamsCommand(), answerStreams, []tooltest.Case{
		{Args: "--list", Out: "idle\nlive\n"},
		{Args: "--describe --all-groups", Err: "'idle' has no active members", Out: `GROUP           TOPIC            PARTITION  OFFSET-LAG
live            idle-repartition 0          3
live            in               0          3
live            unread           0          8
`},
		{Args: "--describe --group live --members", Out: `GROUP           MEMBER          PROCESS         CLIENT-ID       ASSIGNMENTS
live            m               p               c               ACTIVE: 0:[0,1]; STANDBY: 0:[2];
`},
		{Args: "--describe --group live --state", Out: `GROUP           COORDINATOR (ID)          ASSIGNOR        STATE                     #MEMBERS
live            127.0.0.1:PORT_ (1)       sticky          Stable                    1
`},
		{Args: "--describe --all-groups --topology", Code: 1, Out: `
Error: No topology description is stored for streams group 'idle'.
Topologies:
   Sub-topology: 0
    Source: a (topics: [in])
      --> b
    Sink: b (topic: null)
      <-- a

   Sub-topology: 1 for global store (will not generate tasks)
    Source: a (topics: [in])
      --> b
    Processor: b (stores: [s])
      --> none
      <-- a


`},
		{Args: reset + "--group idle --all-input-topics --dry-run", Out: "in,0,6\n\n"},
		{Args: reset + "--group idle --all-input-topics --execute", Out: "in,0,6\n\n", Changes: "commit 6; delete idle-s-changelog"},
		{Args: reset + "--group live --all-input-topics --execute",
			Code: 1, Out: "\n",
			Err: "Error: Assignments can only be reset if the group 'live' is inactive, but the current state is Stable."},
		{Args: reset + "--group other --all-input-topics --execute --output json", Code: 1, Err: "is not a streams group"},
		{Args: "--reset-offsets --export --group idle --input-topic x --to-latest --execute --delete-all-internal-topics",
			Code: 1, Out: "\n", Err: "Error: One or more topics are not part of the group 'idle'."},
		{Args: "--delete-offsets --group idle --all-input-topics", Changes: "delete offsets of in", Out: `Request succeeded for deleting offsets from group idle.

TOPIC           PARTITION  STATUS
in              0          Successful
`},
		{Args: "--delete --group idle", Changes: "delete group idle",
			Out: "Deletion of requested streams groups ('idle') was successful.\n"},
		{Args: "--delete --group idle --delete-all-internal-topics", Code: 1,
			Changes: "delete group idle; delete idle-repartition; delete idle-s-changelog", Out: `
Error: The internal topic 'x-changelog' is not inferred as internal and thus will not be deleted with the group 'idle'.
Deletion of requested streams groups ('idle') was successful.
Deletion of associated internal topics of the streams groups ('idle') was successful.
`},
		{Args: "--delete --group idle --dry-run", Code: 1, Err: "Only Option [reset-offsets]"},
		{Args: "--delete --group idle --delete-internal-topic a", Code: 1, Err: "takes one of these options: [reset-offsets]"},
		{Args: "--describe --group idle --topology --members", Code: 1, Err: "at most one of"},
		{Args: "--list --topology", Code: 1, Err: "[topology] are unavailable"},
	})
}
