package interop

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// TestStreamsGroupsTool compares gregor's kafka-streams-groups with Apache Kafka's. No tool can
// create a streams group, so the test creates the groups by sending heartbeats.
func TestStreamsGroupsTool(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Extra: []string{
		"offsets.topic.num.partitions=1", "group.streams.initial.rebalance.delay.ms=0",
		"group.streams.session.timeout.ms=600000", "group.streams.max.session.timeout.ms=600000",
	}})
	p := newPair(t, s)
	kit.CreateTopic(t, s.Addr, "words", 1)
	c := kit.Client(t, s.Addr)
	kit.Produce(t, c, &kgo.Record{Topic: "words", Value: []byte("v")})
	joinWordsGroup(t, c, "live")
	for _, group := range []string{"ours", "them"} {
		coordinator := joinWordsGroup(t, c, group)
		leave := kmsg.NewPtrStreamsGroupHeartbeatRequest()
		leave.Group, leave.MemberID, leave.MemberEpoch = group, "member", -1
		_, err := leave.RequestWith(kit.Context(t), coordinator)
		offsets := kadm.Offsets{}
		offsets.AddOffset("words", 0, 0, -1)
		if err := errors.Join(err, kadm.NewClient(c).CommitAllOffsets(kit.Context(t), group, offsets)); err != nil {
			t.Fatal(err)
		}
	}
	runScenario(t, p, "testdata/streams/groups.txt")
}

// joinWordsGroup joins a streams group whose topology has the source topic "words" and one state
// store. It waits until the member is assigned its task, and returns the group's coordinator.
func joinWordsGroup(t *testing.T, c *kgo.Client, group string) (coordinator *kgo.Broker) {
	t.Helper()
	ctx := kit.Context(t)
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.Group, req.MemberID, req.ProcessID, req.RebalanceTimeoutMillis = group, "member", new("process"), 600_000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID: "0", SourceTopics: []string{"words"}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: group + "-counts-changelog"}},
	}}}
	kit.Until(t, "the member of group "+group+" has its task", func() bool {
		// FindCoordinator fails at first, until __consumer_offsets has been created.
		found := kadm.NewClient(c).FindGroupCoordinators(ctx, group)[group]
		if kerr.IsRetriable(found.Err) {
			return false
		}
		coordinator = c.Broker(int(found.NodeID))
		resp, err := req.RequestWith(ctx, coordinator)
		if err == nil {
			err = kerr.ErrorForCode(resp.ErrorCode)
		}
		if kerr.IsRetriable(err) {
			return false
		}
		if err != nil {
			t.Fatalf("the member of group %s got no task: %v", group, err)
		}
		req.MemberEpoch, req.Topology = resp.MemberEpoch, nil
		return len(resp.ActiveTasks) > 0
	})
	return coordinator
}
