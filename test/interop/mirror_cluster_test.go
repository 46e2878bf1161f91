package interop

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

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
