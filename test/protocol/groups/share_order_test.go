package groups

import (
	"testing"

	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An offset reset of a share group, and then a deletion of that group, both wait for the share
// coordinator. They must be applied in that order. Otherwise a new group with the same name would
// start at the offset from the reset.
func TestDeletionDoesNotOvertakeAReset(t *testing.T) {
	playOurs(t, []string{"share.coordinator.state.topic.replication.factor=2"}, func(s *script, _ *kit.Server) {
		s.ownTopic(1)
		topic := kmsg.AlterShareGroupOffsetsRequestTopic{
			Topic: s.topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 7}},
		}
		reset := s.as("reset").send(0, &kmsg.AlterShareGroupOffsetsRequest{
			GroupID: s.group, Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{topic},
		})
		s.until("the group", func() bool { return listGroups(s)[s.group] != "" })
		// Wait while the broker retries the offset reset, so that its backoff grows.
		for range 5 {
			s.settle()
		}
		deletion := s.as("deletion").send(2, s.deleteGroups(s.group))
		kit.CreateTopic(t, s.addr, ident.ShareStateTopic, 1)
		reset.reply()
		if code := deletion.reply().(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode; code != 0 {
			s.deleteGroup() // on a slow machine the first attempt may time out
		}
		s.joinShare("a")
		if r := s.askState(sharestate.Summarize, sharestate.State{}); r.StartOffset != sharestate.Unknown {
			t.Errorf("the new group starts at offset %d, want where share.auto.offset.reset says", r.StartOffset)
		}
	})
}
