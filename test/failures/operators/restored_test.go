package operators

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// The controller is restored from an old backup, so it lacks a topic and would reuse a producer id.
// The broker must refuse to serve, even if its own copy of the metadata log was deleted. Once the
// controller gets its current data back, nothing may be missing.
func TestControllerIsRestoredFromOldBackup(t *testing.T) {
	t.Parallel()
	for name, deleteCopy := range map[string]bool{"broker keeps its metadata log": false, "broker's metadata log is deleted": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, brokers := controllerAndBrokers(t, 1)
			b := brokers[0]
			orders := createTopic(t, b, "orders", "2")
			stop(b)
			stop(c)
			backup := backUp(t, c.dataDir())
			up(c, b)
			orders.write(b)
			newer := createTopic(t, b, "newer", "2")
			stop(b)
			stop(c)

			current := putInPlace(t, c.dataDir(), backup)
			if deleteCopy {
				kit.Must(t, os.RemoveAll(filepath.Join(b.dataDir(), "__cluster_metadata-0")))
			}
			partitions := []string{filepath.Join(b.dataDir(), "orders-0"), filepath.Join(b.dataDir(), "newer-0")}
			before := contentOf(t, partitions...)
			up(c)
			launch(b)
			b.await(`gregor recover`)
			stop(c)
			expectContent(t, before, partitions...)
			if strings.Contains(b.process.Out.String(), " started ") {
				t.Fatal("the broker has started with the old metadata")
			}

			putInPlace(t, c.dataDir(), current)
			up(c)
			b.awaitStarted()
			orders.expectWorking(b)
			newer.expectWorking(b)
		})
	}
}

// ZooKeeper is restored from an old backup. Only partition leaders and producer ids have changed
// since that backup. The brokers recover without help from the operator.
func TestZooKeeperIsRestoredFromOldBackup(t *testing.T) {
	t.Parallel()
	zooKeeper, brokers := onZooKeeper(t, 3)
	via := brokers[0]
	orders := createTopic(t, via, "orders", "1:2:3", "min.insync.replicas=2")
	stop(brokers...)
	stop(zooKeeper)
	backup := backUp(t, zooKeeper.dataDir())
	up(zooKeeper)
	up(brokers...)
	for _, n := range brokers {
		stop(n)
		up(n)
		orders.awaitInSync(via)
		orders.write(via)
	}
	stop(brokers...)
	stop(zooKeeper)

	putInPlace(t, zooKeeper.dataDir(), backup)
	up(zooKeeper)
	up(brokers...)
	orders.awaitInSync(via)
	orders.expectWorking(via)
}
