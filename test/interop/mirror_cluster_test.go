package interop

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/coordinator"
	"gregor/test/kit"
)

// TestMirrorFollowsKafkasLeaders kills the brokers of a cluster of Apache Kafka in turn, while it
// takes transactions and commits. The leader epochs of the source rise, and its coordinators move.
func TestMirrorFollowsKafkasLeaders(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	const topic, group, partitions = "moving", "moving-group", 6
	source := kit.StartCluster(t, kit.ClusterOptions{Apache: true, Extra: []string{
		"broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500", "transaction.state.log.num.partitions=3",
		"transaction.state.log.replication.factor=3",
	}})
	f := newFollowing(t, source.Addrs()[0])
	seeds := kgo.SeedBrokers(source.Addrs()...)
	f.theirs = kadm.NewClient(kit.Client(t, "", seeds))
	awaitWhole := func() {
		kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), f.theirs, 3) })
	}
	awaitWhole()
	createSafe(t, f.theirs, partitions, topic)
	f.create(topic)
	producer := manualProducer(t, "", seeds, kgo.TransactionalID(topic), kgo.RequestRetries(2000))
	var committed int64
	transact := func() {
		for n := range 10 {
			kit.Must(t, producer.BeginTransaction())
			for partition := range int32(partitions) {
				kit.Produce(t, producer, &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Append(nil, n)})
			}
			kit.Must(t, producer.EndTransaction(kit.Context(t), n%3 != 0))
		}
		committed += 10
		commitAt(t, f.theirs, group, kadm.Offset{Topic: topic, At: committed})
	}
	for _, node := range source.Nodes {
		transact()
		node.Kill()
		transact()
		// The first node is the only address that the mirror was given.
		awaitCommit(t, f.ours, group, topic, committed)
		node.Restart(t)
		awaitWhole()
		_, err := f.theirs.ElectLeaders(kit.Context(t), kadm.ElectPreferredReplica, nil)
		kit.Must(t, err)
	}
	transact()
	f.awaitStable(topic)
	f.must("promote", "--execute")
	awaitCommit(t, f.ours, group, topic, committed)
	topics, err := f.theirs.ListTopics(kit.Context(t), topic)
	kit.Must(t, errors.Join(err, topics.Error()))
	for partition, b := range f.awaitBounds(topic) {
		f.compareBatches(source.Node(topics[topic].Partitions[int32(partition)].Leader).Addr, topic, int32(partition), b)
	}
}

// Apache Kafka's brokers leave a group without a coordinator out of their listings, and report no
// error. The mirror was paused, so it remembers no group.
func TestMirrorWaitsForKafkasCoordinator(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	const topic, group, offsetsTopic = "waiting", "waiting-group", "__consumer_offsets"
	// The clients of the test are no super users, so that a denial applies to them. The controllers
	// must be, because they elect a leader before they have the ACLs.
	source := kit.StartCluster(t, kit.ClusterOptions{Apache: true, Extra: []string{
		withACLs[0], "allow.everyone.if.no.acl.found=true", "super.users=User:node",
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "sasl.mechanism.controller.protocol=PLAIN",
		"listener.name.controller.sasl.enabled.mechanisms=PLAIN",
		"listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
			`username="node" password="node" user_node="node";`,
		"offsets.topic.num.partitions=3", "offsets.topic.replication.factor=1",
	}})
	f := newFollowing(t, strings.Join(source.Addrs(), ","))
	f.theirs = kadm.NewClient(kit.Client(t, "", kgo.SeedBrokers(source.Addrs()...)))
	kit.Eventually(t, func() error { return kit.Whole(kit.Context(t), f.theirs, 3) })
	createSafe(t, f.theirs, 1, topic)
	createSafe(t, f.theirs, 1, "waiting-first")
	kit.Produce(t, manualProducer(t, source.Addrs()[0]), numbered(topic, 0, 3)...)
	f.create(topic)
	offsetsPartitions := func() kadm.PartitionDetails {
		return kit.MustGet(kadm.NewClient(kit.Client(t, source.Addrs()[0])).ListTopicsWithInternal(kit.Context(t)))[offsetsTopic].Partitions
	}

	t.Log("no broker answers for a group of the target, because the source has never had a group")
	commitAt(t, f.ours, "waiting-here", kadm.Offset{Topic: topic, LeaderEpoch: -1})
	f.must("promote", "--execute", "--topics", "waiting-first")
	if len(offsetsPartitions()) > 0 {
		t.Fatal("the mirror has made the source create " + offsetsTopic)
	}

	commitAt(t, f.theirs, group, kadm.Offset{Topic: topic, At: 1})
	awaitCommit(t, f.ours, group, topic, 1)
	f.must("pause")
	commitAt(t, f.theirs, group, kadm.Offset{Topic: topic, At: 2})
	home := offsetsPartitions()[coordinator.PartitionOf(group, 3)]
	stopped := source.Node(home.Leader)
	other := source.Node(home.Leader%3 + 1).Addr
	kit.Must(t, stopped.Stop())
	awaitRefusal := func(want string) {
		kit.Eventually(t, func() error {
			r := f.try("promote", "--execute")
			if r.Code == 0 {
				t.Fatalf("the mirror was promoted without the last offset of its group:\n%s", r.Stdout)
			}
			if !strings.Contains(r.Stderr, want) {
				return fmt.Errorf("the promotion fails with %q, want %q", r.Stderr, want)
			}
			return nil
		})
	}
	awaitRefusal(fmt.Sprint("no broker has listed the groups in __consumer_offsets-", home.Partition))
	changeACLs(t, other, "ANONYMOUS", "--add --deny-principal --operation Describe --topic "+offsetsTopic)
	awaitRefusal("no broker of the source answers for group waiting-group;")

	t.Log("without its offsets here, the group is like one that was never copied")
	kit.Must(t, kit.MustGet(f.ours.DeleteGroups(kit.Context(t), group)).Error())
	awaitRefusal("a partition of its __consumer_offsets has no coordinator")

	stopped.Restart(t)
	kit.Until(t, "the mirror is promoted", func() bool { return f.try("promote", "--execute").Code == 0 })
	awaitCommit(t, f.ours, group, topic, 2)
}
