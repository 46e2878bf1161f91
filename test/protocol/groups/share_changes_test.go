package groups

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// confirm sends a ShareAcknowledge request, and fails the test unless it succeeds. The request
// lists the partition once for each offset range.
func (c *sharer) confirm(list ...ack) {
	c.s.t.Helper()
	topic := kmsg.ShareAcknowledgeRequestTopic{TopicID: c.s.topicID}
	for _, a := range list {
		batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch(a),
		}
		topic.Partitions = append(topic.Partitions, kmsg.ShareAcknowledgeRequestTopicPartition{AcknowledgementBatches: batches})
	}
	req := &kmsg.ShareAcknowledgeRequest{GroupID: &c.s.group, MemberID: &c.id, ShareSessionEpoch: c.epoch}
	req.Topics = append(req.Topics, topic)
	c.epoch++
	r := c.s.as(c.id).send(c.version, req).reply().(*kmsg.ShareAcknowledgeResponse)
	if r.ErrorCode != 0 || len(r.Topics[0].Partitions) != 1 || r.Topics[0].Partitions[0].ErrorCode != 0 {
		c.s.t.Fatalf("the acknowledgement of %s: got %+v, want one confirmation", c.id, r)
	}
}

// reassign moves partition 0 of a topic to the given replicas, and waits until the broker at addr
// reports them all in sync.
func (s *script) reassign(addr, topic string, replicas ...int32) {
	s.t.Helper()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign(topic, 0, replicas)
	if _, err := kadm.NewClient(kit.Client(s.t, addr)).AlterPartitionAssignments(kit.Context(s.t), req); err != nil {
		s.t.Fatal(err)
	}
	c := dial(s.t, addr, quick)
	s.until("the move of "+topic, func() bool {
		m := c.send(12, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).reply().(*kmsg.MetadataResponse)
		all := m.Topics[0].Partitions
		return len(all) > 0 && slices.Equal(all[0].Replicas, replicas) && len(all[0].ISR) == len(replicas)
	})
}

// TestSharePartitionInACluster puts the coordinators on broker 1 and the partition leader on broker
// 2. Acquisition locks must survive a reassignment and a move between log directories. After the
// group's offsets are reset or deleted, an open share session must see the new state.
func TestSharePartitionInACluster(t *testing.T) {
	t.Parallel()
	cluster := kit.StartCluster(t, kit.ClusterOptions{Nodes: 2, Dirs: 2, Extra: slices.Concat(epochSettings, []string{
		"offsets.topic.replication.factor=1", "share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1",
		"default.replication.factor=1",
	})})
	leader := cluster.Node(2)
	perform(t, cluster.Node(1).Addr, scene{"cluster", func(s *script) {
		s.reassign(s.addr, ident.OffsetsTopic, 1)
		s.configure("share.auto.offset.reset=earliest")
		s.ownTopic(1)
		s.joinShare("a")
		s.reassign(s.addr, ident.ShareStateTopic, 1)
		s.reassign(leader.Addr, s.topic, 2)
		s.reassign(leader.Addr, s.topic, 2, 1)
		s.fill(dial(t, leader.Addr, quick), 10)
		a := &sharer{s: s, id: "a", version: 2}
		b := &sharer{s: s, id: "b", version: 2}
		s.calls["a"] = dial(t, leader.Addr, quick)
		s.calls["b"] = dial(t, leader.Addr, quick)

		a.expect("0-9/1")
		s.reassign(leader.Addr, s.topic, 2)
		a.confirm(acks(0, 0, accept), acks(1, 1, release))
		b.expect("1-1/2")
		b.confirm(acks(1, 1, accept))
		for _, dir := range []string{"0", "1"} {
			s.moveToDirectory(leader, dir)
		}
		a.confirm(acks(0, 0, accept), acks(2, 9, accept))

		// --delete runs twice, to cover a recreated group that has the same epochs as the deleted
		// one.
		for _, action := range []string{
			"--reset-offsets --to-earliest --all-topics --execute", "--delete-offsets --topic " + s.topic, "--delete", "--delete",
		} {
			quietly[*kmsg.ShareGroupHeartbeatResponse](s, 1, s.shareBeat("a", -1))
			kit.MustTool(t, "share-groups", append(strings.Fields(action), "--bootstrap-server", s.addr, "--group", s.group)...)
			s.joinShare("a")
			a.expect("0-9/1")
			a.confirm(acks(0, 4, accept))
		}
	}}, "1", quick)
}

// moveToDirectory moves the broker's replica of the test topic's partition 0 to the named log
// directory, and waits until the move completes.
func (s *script) moveToDirectory(broker *kit.Server, name string) {
	s.t.Helper()
	dir := filepath.Join(broker.Dir, name)
	c := dial(s.t, broker.Addr, quick)
	c.send(2, &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
		Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: s.topic, Partitions: []int32{0}}},
	}}}).reply()
	s.until("the move to "+dir, func() bool {
		found, _ := filepath.Glob(filepath.Join(dir, s.topic+"-0"))
		return len(found) == 1
	})
}

// TestLargeBatchWithMixedAcknowledgements makes the state of a share partition so large that it
// spans many records of __share_group_state. The state must survive the pruning of that topic and a
// broker crash.
func TestLargeBatchWithMixedAcknowledgements(t *testing.T) {
	const records = 4000
	playOurs(t, []string{"share.coordinator.state.topic.prune.interval.ms=50"}, func(s *script, broker *kit.Server) {
		a, b := s.queue(nil, records)
		kit.MustTool(t, "configs", "--bootstrap-server", s.addr,
			"--alter", "--topic", ident.ShareStateTopic, "--add-config", "max.message.bytes=2000")
		a.expect(fmt.Sprintf("0-%d/1", records-1))
		a.confirm(acks(0, records-1, slices.Repeat([]int8{release, accept}, records/2)...))
		admin := kadm.NewClient(kit.Client(t, s.addr))
		s.until("the acknowledgement is pruned", func() bool {
			start, _ := admin.ListStartOffsets(kit.Context(t), ident.ShareStateTopic)
			// The acknowledgement is too large for one batch, and spans at least this many offsets
			// of the state topic.
			return start[ident.ShareStateTopic][0].Offset > records*20/2000
		})
		s.crash(broker)
		var released []string
		for offset := 0; offset < records; offset += 2 {
			released = append(released, fmt.Sprintf("%d-%d/2", offset, offset))
		}
		b.expect(strings.Join(released, " "))
	})
}
