package groups

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// commitFive commits offset 5 in group "g" for the given number of partitions, starting at
// partition 0.
func commitFive(c *kit.Conn, topic string, partitions int32, metadata string) error {
	committed := kmsg.OffsetCommitRequestTopic{Topic: topic}
	for p := range partitions {
		committed.Partitions = append(committed.Partitions,
			kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: 5, Metadata: &metadata})
	}
	req := &kmsg.OffsetCommitRequest{
		Group: "g", Generation: -1, RetentionTimeMillis: -1, Topics: []kmsg.OffsetCommitRequestTopic{committed},
	}
	return kerr.ErrorForCode(c.Ask(8, req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
}

func TestCommitsFollowMaxMessageBytesOfTheOffsetsTopic(t *testing.T) {
	b := kit.Start(t, kit.Options{Ours: true, Extra: []string{"offsets.topic.num.partitions=1", "message.max.bytes=10000"}})
	kit.CreateTopic(t, b.Addr, "t", 4)
	c := kit.Dial(t, b.Addr)
	awaitCoordinator(t, c)
	admin := kadm.NewClient(kit.Client(t, b.Addr))
	for _, step := range []struct {
		limit string
		large error
	}{{"20000", nil}, {"1000", kerr.InvalidCommitOffsetSize}} {
		change := []kadm.AlterConfig{{Name: "max.message.bytes", Value: &step.limit}}
		if _, err := admin.AlterTopicConfigs(kit.Context(t), change, "__consumer_offsets"); err != nil {
			t.Fatal(err)
		}
		kit.Eventually(t, func() error {
			if err := commitFive(c, "t", 4, strings.Repeat("m", 4000)); err != step.large {
				return fmt.Errorf("a large commit with the limit %s: got %v, want %v", step.limit, err, step.large)
			}
			return nil
		})
		if err := commitFive(c, "t", 1, ""); err != nil {
			t.Errorf("a small commit with the limit %s: %v", step.limit, err)
		}
	}
}

// This test waits for leader elections, so it runs only under `make soak`. In a normal run, the
// coordinator's TestOffsetOfATopicThatIsGoneIsNotReturned covers the same behavior.
func TestTopicIsCreatedAgainWhileItsCoordinatorIsDown(t *testing.T) {
	kit.SoakOnly(t)
	cluster := kit.StartCluster(t, kit.ClusterOptions{
		Extra: []string{"offsets.topic.num.partitions=1", "offsets.topic.replication.factor=1"},
	})
	node := awaitCoordinator(t, kit.Dial(t, cluster.Nodes[0].Addr))
	coordinator, other := cluster.Node(node), cluster.Node(node%3+1)
	c := kit.Dial(t, coordinator.Addr)
	for _, topic := range []string{"again", "kept"} {
		kit.CreateTopic(t, other.Addr, topic, 1)
		kit.Eventually(t, func() error { return commitFive(c, topic, 1, "") })
	}

	if err := coordinator.Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := kadm.NewClient(kit.Client(t, other.Addr)).DeleteTopic(kit.Context(t), "again"); err != nil {
		t.Fatal(err)
	}
	kit.CreateTopic(t, other.Addr, "again", 1)
	coordinator.Restart(t)

	c = kit.Dial(t, coordinator.Addr)
	var fetched *kmsg.OffsetFetchResponse
	kit.Eventually(t, func() error {
		fetched = c.Ask(7, &kmsg.OffsetFetchRequest{Group: "g"}).(*kmsg.OffsetFetchResponse)
		return kerr.ErrorForCode(fetched.ErrorCode)
	})
	if len(fetched.Topics) != 1 || fetched.Topics[0].Topic != "kept" {
		t.Errorf("got %+v, want only the offset of the topic kept", fetched.Topics)
	}
}
