package registry

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const registerString = `POST /subjects/s/versions {"schema":"\"string\""}`

func TestStandaloneWaitsForItsBrokerAndFollowsANewCluster(t *testing.T) {
	t.Parallel()
	port := kit.FreePort(t)
	s := standaloneAt(t, fmt.Sprint("PLAINTEXT://127.0.0.1:", port),
		"kafkastore.topic.replication.factor=3", "avro.compatibility.level=full", "mode.mutability=false", "thread.pool.max=3")
	kit.AwaitText(t, s.Out.String, "waiting for the brokers", "thread.pool.max")
	broker := kit.Start(t, kit.Options{Port: port, Ours: true})
	v := s.visitor()
	v.expect("GET /", 200, "{}")
	v.expect("HEAD /subjects", 200)
	v.expect("GET /config", 200, `"FULL"`)
	v.expect(`PUT /mode {"mode":"READONLY"}`, 422, "42205", "mode.mutability")
	v.expect("DELETE /mode", 422, "mode.mutability")
	v.expect(registerString, 200, `"id":1`)
	kit.AwaitText(t, s.Out.String, "replicas=1 wanted=3")

	broker.Kill()
	v.expect("GET /schemas/ids/1", 200, "string")
	kit.Must(t, os.RemoveAll(broker.Dir))
	kit.Start(t, kit.Options{Port: port, Ours: true})
	s.expectID(2, 2)
	kit.AwaitText(t, s.Out.String, "has lost records")
}

func TestStandaloneFindsItsBrokersInZooKeeper(t *testing.T) {
	t.Parallel()
	connect := zookeeper.StartAny(t).Connect + "/kafka"
	s := launchStandalone(t, "", "kafkastore.connection.url="+connect)
	kit.AwaitText(t, s.Out.String, "no broker with a PLAINTEXT listener")
	kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, ZooKeeper: connect})
	s.expectID(1, 1)
}

func TestStandaloneTopicIsProtectedAndValidatesAndItsIDsOutlastIt(t *testing.T) {
	t.Parallel()
	addr := kit.Start(t, kit.Options{Ours: true}).Addr
	client := kit.Client(t, addr)
	admin := kadm.NewClient(client)
	first := standaloneAt(t, addr)
	first.expectID(1, 1)
	kit.CreateTopic(t, addr, "orders", 1, "confluent.value.schema.validation", "true")
	for id, want := range map[byte]error{1: nil, 9: kerr.InvalidRecord} {
		err := client.ProduceSync(kit.Context(t), &kgo.Record{Topic: "orders", Value: []byte{0, 0, 0, 0, id, 0}}).FirstErr()
		if !errors.Is(err, want) {
			t.Errorf("a record with the id %d gets the error %v, want %v", id, err, want)
		}
	}
	kit.MustGet(admin.DeleteTopic(kit.Context(t), "orders"))
	first.expectID(2, 2)
	first.Kill()

	// A registry on another topic neither sees nor raises the ids that the controllers keep.
	other := standaloneAt(t, addr, "kafkastore.topic=other")
	for n := 1; n <= 4; n++ {
		other.expectID(n, n)
	}
	if _, err := admin.DeleteTopic(kit.Context(t), "_schemas"); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("the deletion of _schemas gets the error %v, want POLICY_VIOLATION", err)
	}
	kit.MustGet(admin.AlterTopicConfigs(kit.Context(t), []kadm.AlterConfig{{Name: "deletion.protection", Value: new("false")}}, "_schemas"))
	kit.MustGet(admin.DeleteTopic(kit.Context(t), "_schemas"))
	standaloneAt(t, addr).expectID(7, 3)
}

func TestStandaloneSkipsIDsAfterAnUncleanElection(t *testing.T) {
	t.Parallel()
	c := kit.StartCluster(t, kit.ClusterOptions{Nodes: 2, ZooKeeper: zookeeper.StartAny(t).Connect})
	kit.MustTool(t, "topics", "--bootstrap-server", c.Node(1).Addr, "--create", "--topic", "other", "--replica-assignment", "1:2",
		"--config", "cleanup.policy=compact", "--config", "unclean.leader.election.enable=true", "--config", "min.insync.replicas=1")
	first := standaloneAt(t, c.Node(1).Addr, "kafkastore.topic=other")
	first.expectID(1, 1)
	kit.Must(t, c.Node(2).Stop())
	first.expectID(2, 2)
	first.Kill()
	kit.Must(t, c.Node(1).Stop())
	c.Node(2).Restart(t)
	if got := standaloneAt(t, c.Node(2).Addr, "kafkastore.topic=other").register(3); got <= 2 {
		t.Errorf("a new schema has the id %d, which a lost schema had", got)
	}
}

func TestStandaloneSaysWhyItOnlyReads(t *testing.T) {
	t.Parallel()
	addr := kit.Start(t, kit.Options{Ours: true, Extra: []string{"group.initial.rebalance.delay.ms=0"}}).Addr
	kit.CreateTopic(t, addr, "expiring", 1)
	standaloneAt(t, addr, "kafkastore.topic=expiring").visitor().expect(registerString, 500, "set cleanup.policy=compact")

	follower := standaloneAt(t, addr, "master.eligibility=false")
	follower.visitor().expect(registerString, 500, "leader.eligibility=false")
	writer := standaloneAt(t, addr, "schema.registry.group.id=theirs")
	follower.expectID(1, 1)

	other := kit.Client(t, addr, kgo.ConsumerGroup("theirs"), kgo.GroupProtocol("sr"), kgo.ConsumeTopics("_schemas"))
	kit.Until(t, "the other registry is in its group", func() bool {
		_, generation := other.GroupMetadata()
		return generation > 0
	})
	writer.visitor().expect(registerString, 422, "42205", "group theirs")
	other.Close()
	writer.expectID(2, 2)
}
