package interop

import (
	"syscall"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/reference"
	zk "gregor/test/kit/zookeeper"
)

// TestTieredMigrationFromZooKeeper migrates a cluster with tiered storage from Apache Kafka 3.9 on
// ZooKeeper. gregor must serve the segments that Kafka uploaded, upload more, and be able to delete
// them.
func TestTieredMigrationFromZooKeeper(t *testing.T) {
	kit.SoakOnly(t)
	t.Parallel()
	k, err := reference.Fetch(t.Context(), reference.VersionZooKeeper)
	if err != nil {
		t.Fatal(err)
	}
	bucket := t.TempDir()
	settings := append(tieredSettings(t, k, bucket), "min.insync.replicas=1", "transaction.state.log.num.partitions=1",
		"zookeeper.session.timeout.ms=18000", "controlled.shutdown.enable=false")
	server := zk.Start(t, zk.Options{Apache: kit.Apache(), Extra: []string{"maxSessionTimeout=60000"}})
	old := &zooKeeperCluster{apacheBrokers: startApacheBrokers(t, server.Addr, func(o *reference.BrokerOptions) {
		o.Extra = append(o.Extra, settings...)
	})}
	c := &tieredCluster{t: t, bucket: bucket, nodes: map[int32]*machine{1: {port: old.options[1].Port}}}
	p := c.createTopic("orders", 1)
	p.writeTransactions()
	p.awaitOffset(-4, p.endOffset())
	copiedByKafka := p.endOffset()

	migration := old.migrate("--execute")
	kit.AwaitText(t, migration.Out.String, "Step 2 of 5")
	old.startStandbys()
	kit.AwaitText(t, migration.Out.String, "Step 3 of 5")
	for _, n := range old.nodes {
		old.must(n.Signal(syscall.SIGTERM))
	}
	wantExit(t, migration, 0, "Done.")

	p.checkServed()
	c.assign(p.name, 2)
	p.checkProducer()
	p.writeTransactions()
	p.checkServed()
	p.deleteFirst(copiedByKafka)
}
