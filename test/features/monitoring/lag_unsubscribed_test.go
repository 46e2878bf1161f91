package monitoring

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

func TestARunningGroupIsNotBehindInATopicThatItNoLongerReads(t *testing.T) {
	t.Parallel()
	n := startForLag(t, kit.Options{Ours: true, Extra: []string{
		"web.console=open", "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
		"share.coordinator.state.topic.num.partitions=1",
	}})
	kit.CreateTopic(t, n.Addr, "old", 1)
	kit.CreateTopic(t, n.Addr, "new", 1)
	client := kit.Client(t, n.Addr)
	kit.Produce(t, client, &kgo.Record{Topic: "old"}, &kgo.Record{Topic: "old"})
	n.commit("classic", "old", 0)
	n.commit("consumer", "old", 0)
	reset := kmsg.AlterShareGroupOffsetsRequest{GroupID: "share", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{
		{Topic: "old", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}},
	}}
	kit.Eventually(t, func() error {
		resp, err := reset.RequestWith(kit.Context(t), client)
		if err != nil || resp.ErrorCode != 0 {
			return cmp.Or(err, fmt.Errorf("the reset got %+v", resp))
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	groups := []string{"classic", "consumer", "share"}
	inOld := func(suffix, group, value string) string {
		return fmt.Sprintf(`^kafka_consumergroup_lag%s\{consumergroup=%q,topic="old",partition="0"\} %s$`, suffix, group, value)
	}
	for _, group := range groups {
		await("/metrics", []node{n}, inOld("_seconds", group, aboveZero))
	}

	n.hangingMember("classic", "new")
	n.hangingMember("consumer", "new", kgo.ServerSideBalancer())
	kit.Client(t, n.Addr, kgo.ShareGroup("share"), kgo.ConsumeTopics("new"))
	for _, group := range groups {
		await("/metrics", []node{n}, inOld("", group, "2"), inOld("_seconds", group, "0"))
		await("/group?name="+group, []node{n}, `Lag in records(<[^>]*>)+0<`, `Time behind(<[^>]*>)+0s<`)
	}
}
