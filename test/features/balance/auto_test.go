package balance

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor"
	"gregor/test/kit"
)

// This test runs automatic balancing with TLS, ACLs and the audit log, which the simulation lacks.
// The simulation covers faults and other cluster layouts.
func TestAutomaticModeOnASecuredCluster(t *testing.T) {
	t.Parallel()
	ctx := kit.Context(t)
	var log kit.Buffer
	auditFiles := map[int32]map[string]string{}
	for id := int32(1); id <= 3; id++ {
		auditFiles[id] = map[string]string{"audit.log.file": filepath.Join(t.TempDir(), "audit.log")}
	}
	nodes, err := gregor.StartCluster(ctx, gregor.ClusterConfig{
		TLS:   true,
		Users: map[string]string{"admin": "secret"},
		Properties: map[string]string{
			"authorizer.class.name":    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":              "User:admin",
			"min.insync.replicas":      "1",
			"balance.auto.interval.ms": "100",
		},
		NodeProperties: auditFiles,
		Log:            &log,
	})
	kit.Must(t, err)
	t.Cleanup(func() {
		_ = nodes.Close()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	login := kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism())
	c := &cluster{kafka: kit.Client(t, nodes.Addrs()[0], kgo.DialTLSConfig(nodes.TLSConfig()), login)}
	c.admin = kadm.NewClient(c.kafka)
	createOnTwoBrokers(t, c, "orders", 6)

	results, err := c.admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "balance.auto.enable", Value: new("true")}})
	kit.Must(t, err)
	kit.Must(t, results[0].Err)
	kit.AwaitText(t, log.String, "automatic balancing has finished")
	kit.Eventually(t, func() error {
		replicas, leaders := c.layout(t).counts()
		if replicas[3] != 4 || leaders[3] != 2 {
			return fmt.Errorf("the brokers have the replicas %v and the leaders %v, want 4 and 2 at broker 3", replicas, leaders)
		}
		return nil
	})
	c.awaitNothingLeft(t)

	if got := strings.Count(log.String(), "automatic balancing begins"); got != 1 {
		t.Errorf("the log has %d decisions, want one", got)
	}
	controller, err := nodes.Controller(ctx)
	kit.Must(t, err)
	audit := func() string {
		text, _ := os.ReadFile(auditFiles[controller.ID()]["audit.log.file"])
		return string(text)
	}
	kit.AwaitText(t, audit, `"request":"AutomaticBalancing"`,
		"broker 3 had no replicas", fmt.Sprintf(`"client_id":"broker-%d-balance"`, controller.ID()))
}

// createOnTwoBrokers creates a topic with all its replicas on brokers 1 and 2.
func createOnTwoBrokers(t *testing.T, c *cluster, name string, partitions int32) {
	t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i := range partitions {
		replicas := []int32{1 + i%2, 2 - i%2}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i, Replicas: replicas})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(kit.Context(t), c.kafka)
	kit.Must(t, err)
	kit.Must(t, kerr.ErrorForCode(resp.Topics[0].ErrorCode))
}
