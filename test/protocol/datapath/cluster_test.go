package datapath

import (
	"fmt"
	"path/filepath"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pair returns the ports and settings of two brokers, in racks "one" and "two". The first broker is
// also the controller.
func pair(t *testing.T) (ports [2]int, extra [2][]string) {
	t.Helper()
	ports = [2]int{kit.FreePort(t), kit.FreePort(t)}
	for i := range extra {
		extra[i] = append([]string{
			fmt.Sprintf("node.id=%d", i+1),
			fmt.Sprintf("controller.quorum.voters=1@localhost:%d", ports[0]+1),
			"controller.listener.names=CONTROLLER",
			"broker.rack=" + []string{"one", "two"}[i],
			"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
		}, settings...)
	}
	extra[0] = append(extra[0], "process.roles=broker,controller",
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,CONTROLLER://localhost:%d", ports[0], ports[0]+1))
	extra[1] = append(extra[1], "process.roles=broker", fmt.Sprintf("listeners=PLAINTEXT://localhost:%d", ports[1]))
	return ports, extra
}

func TestSameAnswersInCluster(t *testing.T) {
	ports, extra := pair(t)
	var addrs [2]string
	for i := range addrs {
		addrs[i] = kit.Start(t, kit.Options{Ours: true, Port: ports[i], Extra: extra[i]}).Addr
	}
	expected, allUsed := ofCluster.use()
	compare(t, clusterFile, "ours", playCluster(t, addrs), expected)
	allUsed(t)
}

func TestRecordingsInCluster(t *testing.T) {
	skipRecordings(t)
	t.Parallel() // Java takes its time to start
	ports, extra := pair(t)
	k := kafka(t)
	var addrs [2]string
	for i := range addrs {
		dir := t.TempDir()
		node, err := k.StartNode(t.Context(), reference.NodeOptions{
			Dir: dir, DataDir: filepath.Join(dir, "data"), Port: ports[i], NodeID: i + 1, Extra: extra[i],
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(node.Kill)
		addrs[i] = node.Addr
	}
	recorded(t, clusterFile, playCluster(t, addrs))
}

var clusterFile = filepath.Join("testdata", "cluster.txt")

// playCluster sends requests to the leader and the follower of a partition, before and after the
// follower becomes the leader.
func playCluster(t *testing.T, addrs [2]string) string {
	t.Helper()
	one, two := newScript(t, addrs[0], "cluster", "run-"), newScript(t, addrs[1], "cluster", "run-")
	kit.Until(one.t, "there are two brokers", func() bool {
		return len(one.Ask(12, kmsg.NewPtrMetadataRequest()).(*kmsg.MetadataResponse).Brokers) == 2
	})
	topic := one.replicated("t")
	two.ids, two.text = one.ids, one.text
	one.leads(two, topic, 0)
	one.fill(topic, 0, plain(2), plain(2))
	one.leads(two, topic, 4)
	askBoth("at first", one, two, topic)
	one.move(topic, 2)
	two.leads(one, topic, 4)
	two.fill(topic, 0, plain(1))
	two.leads(one, topic, 5)
	askBoth("after the election", two, one, topic)
	one.move(topic, 1)
	one.leads(two, topic, 5)
	one.fill(topic, 0, plain(1))

	// Delete the records of the earlier leader epochs, and then ask where each epoch ends.
	one.delete(2, topic, 0, 5)
	for epoch := range int32(4) {
		one.every(epochFrom, epochTo, fmt.Sprintf("OffsetForLeaderEpoch %d after records were deleted", epoch), func(v int16) string {
			return one.endOf(v, topic, 0, epoch, -1)
		})
	}
	return one.text.String()
}

// askBoth sends the same requests to the leader and to the follower, with each leader epoch from -1
// to 2.
func askBoth(when string, leader, follower *script, topic string) {
	ask := func(s *script, who string) {
		s.t.Helper()
		for epoch := int32(-1); epoch < 3; epoch++ {
			in := fmt.Sprintf(" of the %s in epoch %d", who, epoch)
			s.everyFetch("the end"+in, func(v int16) string {
				return s.fetch(v, from{topic: topic, offset: 4, more: func(p *kmsg.FetchRequestTopicPartition) {
					p.CurrentLeaderEpoch = epoch
				}})
			})
			s.everyFetch(fmt.Sprintf("after a record of epoch %d%s", epoch, " of the "+who), func(v int16) string {
				return s.fetch(v, from{topic: topic, offset: 5, more: func(p *kmsg.FetchRequestTopicPartition) {
					p.LastFetchedEpoch = epoch
				}})
			})
			s.everyList("-1"+in, func(v int16) string {
				return s.list(v, topic, 0, -1, func(r *kmsg.ListOffsetsRequest) { r.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch })
			})
			s.every(epochFrom, epochTo, "OffsetForLeaderEpoch 0"+in, func(v int16) string { return s.endOf(v, topic, 0, 0, epoch) })
			s.every(epochFrom, epochTo, fmt.Sprintf("OffsetForLeaderEpoch %d of the %s", epoch, who), func(v int16) string {
				return s.endOf(v, topic, 0, epoch, -1)
			})
		}
		for _, rack := range []string{"one", "two", "three"} {
			s.everyFetch("from rack "+rack+" of the "+who, func(v int16) string {
				req := s.fetchRequest(from{topic: topic, offset: 3})
				req.Rack = rack
				return s.fetchAs(v, req)
			})
		}
		s.everyList("by a debugging replica of the "+who, func(v int16) string {
			return s.list(v, topic, 0, -1, func(r *kmsg.ListOffsetsRequest) { r.ReplicaID = -2 })
		})
	}
	ask(leader, "leader "+when)
	ask(follower, "follower "+when)
	follower.every(produceFrom, produceTo, "Produce to the follower "+when, func(v int16) string {
		return follower.produce(v, -1, to{topic, 0, plain(1)})
	})
	follower.every(deleteFrom, deleteTo, "DeleteRecords of the follower "+when, func(v int16) string {
		return follower.delete(v, topic, 0, 0)
	})
}

// replicated makes a topic of one partition on brokers 1 and 2.
func (s *script) replicated(name string) string {
	s.t.Helper()
	name = s.run + s.scene + "-" + name
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis = 10_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Partition: 0, Replicas: []int32{1, 2}}}
	t.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "retention.ms", Value: kmsg.StringPtr("-1")}}
	create.Topics = append(create.Topics, t)
	made := s.Ask(7, create).(*kmsg.CreateTopicsResponse).Topics[0]
	if made.ErrorCode != 0 {
		s.t.Fatalf("create %s: %s %s", name, code(made.ErrorCode), text(made.ErrorMessage))
	}
	s.ids[name] = made.TopicID
	return name
}

// move makes the given broker the topic's leader. It puts the broker first in the replica list, and
// runs a preferred leader election.
func (s *script) move(topic string, leader int32) {
	s.t.Helper()
	assign := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	assign.TimeoutMillis = 10_000
	t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	p.Replicas = []int32{leader, 3 - leader}
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	assign.Topics = append(assign.Topics, t)
	if r := s.Ask(0, assign).(*kmsg.AlterPartitionAssignmentsResponse); r.ErrorCode != 0 || r.Topics[0].Partitions[0].ErrorCode != 0 {
		s.t.Fatalf("move %s: %+v", topic, r)
	}
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.TimeoutMillis = 10_000
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	kit.Until(s.t, fmt.Sprintf("%d leads", leader), func() bool {
		s.Ask(2, elect)
		m := kmsg.NewPtrMetadataRequest()
		m.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		return s.Ask(12, m).(*kmsg.MetadataResponse).Topics[0].Partitions[0].Leader == leader
	})
}

// leads waits until the broker of s is the topic's leader, and both brokers report the given high
// watermark.
func (s *script) leads(follower *script, topic string, end int64) {
	s.t.Helper()
	kit.Until(s.t, "both know the leader and the committed records", func() bool {
		return s.hasLeaders(topic, 1) && !follower.hasLeaders(topic, 1) && s.followed(topic) == end && follower.followed(topic) == end
	})
}

// followed sends a consumer fetch that a follower may also serve. It returns the high watermark
// from the response, or -1 on an error.
func (s *script) followed(topic string) int64 {
	s.t.Helper()
	p := s.Ask(12, s.fetchRequest(from{topic: topic})).(*kmsg.FetchResponse).Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return -1
	}
	return p.HighWatermark
}
