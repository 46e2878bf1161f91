package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// failoverBound limits the time from kill -9 of a leader to the next acknowledged write. The design
// target is below one second. Only `make soak` enforces the limit.
const failoverBound = 5 * time.Second

// endlessBrokerSession sets a session timeout of an hour. A test that uses it hangs if anything
// waits for a broker's session to expire.
const endlessBrokerSession = "broker.session.timeout.ms=3600000"

func startCluster(t *testing.T, extra ...string) *kit.Cluster {
	t.Helper()
	if kit.Apache() {
		t.Skip("a cluster of ours")
	}
	return kit.StartCluster(t, kit.ClusterOptions{Extra: extra})
}

func clusterClient(t *testing.T, c *kit.Cluster, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	return kit.Client(t, c.Nodes[0].Addr,
		append([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.ConsiderMissingTopicDeletedAfter(time.Hour)}, options...)...)
}

// In a new cluster, a topic can be created through any node. All nodes must then list it.
func TestClusterFromEmptyDirectories(t *testing.T) {
	c := startCluster(t)
	for i, s := range c.Nodes {
		topic := fmt.Sprintf("by-%d", i+1)
		result := kit.Tool(kit.Context(t), t, "", "topics", "--bootstrap-server", s.Addr, "--create", "--topic", topic, "--partitions", "3")
		if result.Code != 0 {
			t.Fatalf("create through node %d: %s%s", i+1, result.Stdout, result.Stderr)
		}
		p := clusterClient(t, c, kgo.RequiredAcks(kgo.AllISRAcks()))
		kit.Produce(t, p, &kgo.Record{Topic: topic, Value: []byte("v")})
		p.Close()
	}
	for i, s := range c.Nodes {
		var topics kadm.TopicDetails
		// Retry, because a new topic takes a moment to reach the other nodes' metadata.
		kit.Retry(t, func() (err error) {
			topics, err = kadm.NewClient(kit.Client(t, s.Addr)).ListTopics(kit.Context(t))
			if err == nil && len(topics.Names()) != 3 {
				err = fmt.Errorf("node %d lists %v: %w", i+1, topics.Names(), kerr.UnknownTopicOrPartition)
			}
			return err
		})
		for _, topic := range topics {
			for _, p := range topic.Partitions {
				if len(p.ISR) != 3 {
					t.Errorf("node %d: %s-%d has ISR %v", i+1, topic.Topic, p.Partition, p.ISR)
				}
			}
		}
	}
}

// TestFailover kills a partition leader, and measures the time until writes are acknowledged again.
// It first kills a node that is not the active controller, then the active controller, then each
// node in turn. Afterwards, each acknowledged record must exist exactly once.
func TestFailover(t *testing.T) {
	parallelInGate(t)
	partitions := kit.Size[int32](30, 1000)
	c := startCluster(t, endlessBrokerSession)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	p := clusterClient(t, c, kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RetryBackoffFn(func(int) time.Duration { return 5 * time.Millisecond }), kgo.MetadataMinAge(10*time.Millisecond))
	adm := kadm.NewClient(p)
	if _, err := adm.CreateTopic(ctx, partitions, 3, map[string]*string{"min.insync.replicas": kadm.StringPtr("2")}, "t"); err != nil {
		t.Fatal(err)
	}
	awaitInSync(t, adm, "t", 3)
	acked := map[int32]int{} // by partition
	produce := func(partition int32) {
		kit.Produce(t, p, &kgo.Record{Topic: "t", Partition: partition, Value: fmt.Append(nil, acked[partition])})
		acked[partition]++
	}
	for _, round := range []string{"a leader", "the controller", "node 1", "node 2", "node 3", "the controller"} {
		var node int32
		controller := activeController(t, p)
		switch round {
		case "a leader":
			node = controller%3 + 1
		case "the controller":
			node = controller
		default:
			fmt.Sscanf(round, "node %d", &node)
		}
		partition := ledBy(t, adm, "t", node)
		for range 20 {
			produce(partition)
		}
		c.Node(node).Kill()
		began := time.Now()
		produce(partition)
		kit.AtMost(t, fmt.Sprintf("the failover from %s (node %d)", round, node), time.Since(began), failoverBound)
		for range 20 {
			produce(partition)
		}
		c.Node(node).Restart(t)
		awaitInSync(t, adm, "t", 3)
		if _, err := adm.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil); err != nil {
			t.Error(err)
		}
	}
	for partition, n := range acked {
		seen := map[string]int{}
		for _, r := range kit.ReadPartition(t, c.Nodes[0].Addr, "t", partition, int64(n)) {
			seen[string(r.Value)]++
		}
		for i := range n {
			if times := seen[fmt.Sprint(i)]; times != 1 {
				t.Errorf("record %d of partition %d, which was acknowledged, is there %d times", i, partition, times)
			}
		}
	}
}

// activeController is the node that leads the metadata log.
func activeController(t *testing.T, cl *kgo.Client) (node int32) {
	t.Helper()
	req := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	req.Topics = append(req.Topics, topic)
	ctx := kit.Context(t)
	kit.Eventually(t, func() error {
		resp, err := req.RequestWith(ctx, cl)
		if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 || resp.Topics[0].Partitions[0].LeaderID <= 0 {
			return fmt.Errorf("nobody leads the quorum: %+v, %v", resp, err)
		}
		node = resp.Topics[0].Partitions[0].LeaderID
		return nil
	})
	return node
}

// ledBy returns a partition that a node leads.
func ledBy(t *testing.T, adm *kadm.Client, topic string, node int32) (partition int32) {
	t.Helper()
	ctx := kit.Context(t)
	kit.Eventually(t, func() error {
		topics, err := adm.ListTopics(ctx, topic)
		for _, p := range topics[topic].Partitions.Sorted() {
			if p.Leader == node {
				partition = p.Partition
				return nil
			}
		}
		return fmt.Errorf("node %d leads nothing: %v", node, err)
	})
	return partition
}

// awaitInSync waits until every partition of the topic has at least the given number of in-sync
// replicas.
func awaitInSync(t *testing.T, adm *kadm.Client, topic string, replicas int) {
	t.Helper()
	ctx := kit.Context(t)
	kit.Eventually(t, func() error {
		topics, err := adm.ListTopics(ctx, topic)
		partitions := topics[topic].Partitions
		behind := 0
		for _, p := range partitions {
			if len(p.ISR) < replicas {
				behind++
			}
		}
		if err != nil || behind > 0 || len(partitions) == 0 {
			return fmt.Errorf("%d of %d partitions of %s are behind, %v", behind, len(partitions), topic, err)
		}
		return nil
	})
}
