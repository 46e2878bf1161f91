package operators

import (
	"os/exec"
	"slices"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// `gregor migrate run` has asked the operator to stop a broker. A topic that is created at that
// point must not get a replica on that broker.
func TestTopicIsCreatedWhileBrokerIsReplaced(t *testing.T) {
	t.Parallel()
	_, brokers := controllerAndBrokers(t, 2)
	old, replacement := brokers[0], brokers[1]
	orders := createTopic(t, old, "orders", "2")
	migrate := kit.StartProcess(t, exec.Command(kit.Binary(t), "migrate", "run", "--bootstrap-server", replacement.addr,
		"--replace", "2=3", "--interval-ms", "50", "--force"))
	kit.AwaitMatch(t, migrate.Out.String, `Step .*: Stop`)
	kit.CreateTopic(t, replacement.addr, "fresh", 6)
	topics, err := kadm.NewClient(clientOf(t, replacement)).ListTopics(kit.Context(t), "fresh")
	kit.Must(t, err)
	partitions := topics["fresh"].Partitions.Sorted()
	onOld := func(p kadm.PartitionDetail) bool { return slices.Contains(p.Replicas, int32(old.id)) }
	if len(partitions) != 6 || slices.ContainsFunc(partitions, onOld) {
		t.Errorf("got the partitions %+v, want six that are not on broker %d", partitions, old.id)
	}
	stop(old)
	orders.expectWorking(replacement)
}
