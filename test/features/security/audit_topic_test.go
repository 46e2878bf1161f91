package security

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/internal/protocol/record"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// auditTopic returns a function that reads the topic "audit" as text, one record per line. It reads
// only the partitions that the given brokers lead.
func auditTopic(brokers ...*kit.Conn) auditLog {
	return func() string {
		var text strings.Builder
		for _, c := range brokers {
			topic := kmsg.FetchRequestTopic{Topic: "audit"}
			for i := range int32(3) {
				topic.Partitions = append(topic.Partitions, kmsg.FetchRequestTopicPartition{
					Partition: i, CurrentLeaderEpoch: -1, PartitionMaxBytes: 1 << 20,
				})
			}
			req := &kmsg.FetchRequest{
				Version: 10, ReplicaID: -1, SessionEpoch: -1, MaxBytes: 1 << 22, Topics: []kmsg.FetchRequestTopic{topic},
			}
			for _, p := range kit.Do[*kmsg.FetchResponse](c, req).Topics[0].Partitions {
				for batch, rest, err := record.Next(p.RecordBatches); err == nil; batch, rest, err = record.Next(rest) {
					for r := range batch.Records() {
						text.WriteString(string(r.Value) + "\n")
					}
				}
			}
		}
		return text.String()
	}
}

func TestAuditTopicCannotBeForged(t *testing.T) {
	t.Parallel()
	b := withUsers("ann").with("audit.log.topic=audit", "audit.log.file=/dev/stdout", "log.cleanup.policy=compact").start(t)
	audit := auditTopic(b.admin())
	b.allow("ann", kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "*")
	audit.await(t, "'type':'start'")
	ann := b.as("CLIENTS", "ann")
	forged := record.NewBuilder(record.BuilderOptions{})
	forged.Append(0, nil, []byte("forged"))
	produce := &kmsg.ProduceRequest{Version: 9, Acks: 1, Topics: []kmsg.ProduceRequestTopic{{
		Topic: "audit", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: forged.Build()}},
	}}}
	if err := errorOf(kit.Do[*kmsg.ProduceResponse](ann, produce).Topics[0].Partitions[0].ErrorCode,
		nil); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("who may write to all topics writes to the audit log with the error %v", err)
	}
	audit.await(t, "'type':'denial'", "User:ann", "'request':'Produce','operation':'CLUSTER_ACTION'")
	audit.lacks(t, "CreateTopics")

	kit.Do[kmsg.Response](ann, deleteTopics("audit"))
	deletion := []string{"'result':'success','principal':'User:ann'", "DeleteTopics", "'name':'audit'"}
	audit.await(t, deletion...)
	auditLog(b.log).await(t, deletion...)

	if err := b.process.Cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	b.process.Wait(t)
	b.restart()
	auditTopic(b.admin()).await(t, "'type':'stop'")
}

// A user with permission to alter topic configs makes the audit topic compacted. That must neither
// stop the audit events nor prevent the broker from restarting.
func TestCompactedAuditTopic(t *testing.T) {
	t.Parallel()
	b := setup{}.with("audit.log.topic=audit").start(t)
	auditTopic(b.admin()).await(t, "'type':'start'")
	kit.Do[kmsg.Response](b.admin(), &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "audit",
		Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "cleanup.policy", Value: new("compact")}},
	}}})
	b.restart()
	b.createTopic("orders")
	auditTopic(b.admin()).await(t, "CreateTopics", "orders")
}

// placeAuditTopic reassigns partition i of the topic "audit" to brokers[i] alone, and waits until
// the reassignments are complete.
func placeAuditTopic(t *testing.T, c *kit.Conn, brokers ...int32) {
	t.Helper()
	topic := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: "audit"}
	for i, id := range brokers {
		topic.Partitions = append(topic.Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: []int32{id}})
	}
	kit.Do[kmsg.Response](c, &kmsg.AlterPartitionAssignmentsRequest{
		TimeoutMillis: 30_000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{topic},
	})
	kit.Until(t, "the partitions have moved", func() bool {
		return !slices.ContainsFunc(kit.Do[*kmsg.MetadataResponse](c, metadataOf("audit")).Topics[0].Partitions,
			func(p kmsg.MetadataResponseTopicPartition) bool {
				return !slices.Equal(p.Replicas, []int32{brokers[p.Partition]})
			})
	})
}

// Audit events must reach the audit topic in two difficult situations:
//   - The first broker starts before the topic can be created.
//   - A broker that has the only replica of some of the topic's partitions stops.
func TestAuditTopicInACluster(t *testing.T) {
	t.Parallel()
	t.Run("KRaft", func(t *testing.T) {
		t.Parallel()
		cluster := kit.StartCluster(t, kit.ClusterOptions{Extra: []string{"audit.log.topic=audit", "offsets.topic.replication.factor=1"}})
		var conns []*kit.Conn
		for _, addr := range cluster.Addrs() {
			conns = append(conns, kit.Dial(t, addr))
		}
		for node := 1; node <= 3; node++ {
			auditTopic(conns...).await(t, fmt.Sprintf("'node':%d,'sequence':1,'type':'start'", node))
		}
		// The test cannot predict which audit partition broker 1 writes to, because that depends on
		// earlier errors. Move all partitions to broker 3, so that broker 1 must write to another
		// broker.
		placeAuditTopic(t, conns[0], 3, 3, 3)
		kit.Do[kmsg.Response](conns[0], newTopic("early"))
		auditTopic(conns[2]).await(t, "'node':1", "early")
		placeAuditTopic(t, conns[0], 1, 3, 3)
		if err := cluster.Node(3).Stop(); err != nil {
			t.Fatal(err)
		}
		for i, c := range conns[:2] {
			kit.Do[kmsg.Response](c, newTopic(fmt.Sprint("late", i)))
			auditTopic(conns[:2]...).await(t, fmt.Sprintf("'node':%d", i+1), fmt.Sprint("late", i))
		}
	})
	t.Run("ZooKeeper", func(t *testing.T) {
		t.Parallel()
		zooKeeper := zookeeper.Start(t, zookeeper.Options{}).Addr
		cluster := kit.StartCluster(t, kit.ClusterOptions{
			Nodes: 2, ZooKeeper: zooKeeper, Extra: []string{"audit.log.topic=audit", "offsets.topic.replication.factor=2"},
		})
		conns := []*kit.Conn{kit.Dial(t, cluster.Node(1).Addr), kit.Dial(t, cluster.Node(2).Addr)}
		audit := auditTopic(conns...)
		for i, c := range conns {
			kit.Do[kmsg.Response](c, newTopic(fmt.Sprint("orders", i)))
			audit.await(t, fmt.Sprintf("'node':%d,'sequence':1,'type':'start'", i+1))
			audit.await(t, fmt.Sprintf("'node':%d", i+1), "'listener':", fmt.Sprint("orders", i))
		}
		audit.await(t, "'forwarded_by':", "orders")
	})
}

// The broker is killed right after it has answered an admin request, and the audit topic cannot be
// written. The audit event must then be in the server log.
func TestCrashLosesNoConfirmedChange(t *testing.T) {
	t.Parallel()
	s := kit.Start(t, kit.Options{Ours: true, Extra: []string{"audit.log.topic=audit", "offsets.topic.replication.factor=3"}})
	kit.Do[kmsg.Response](kit.Dial(t, s.Addr), newTopic("orders"))
	s.Kill()
	if auditLog(s.Log).events("CreateTopics", "orders") == nil {
		t.Error("the node's log lacks the event")
	}
}
