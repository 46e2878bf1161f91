package upgrade

import (
	"fmt"
	"testing"

	"gregor/test/kit"
)

func TestOneNode(t *testing.T) { fromReleases(t, oneNode) }

func oneNode(t *testing.T, old release) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			current := kit.Binary(t)
			d := fill(startNode(t, old))
			restart := func(binary, step string) {
				t.Helper()
				end(d.site)
				d.start(binary)
				d.verify(step)
			}
			restart(current, "after the upgrade")
			d.carryOn()
			d.raiseFeatures(allFeatures)
			d.verify("with raised features")
			d.useNewFeatures()
			if isLatest(old) {
				restart(old.binary, "after the rollback")
			}
			restart(current, "after another start")
		})
	}
}

// onClusters runs a test on a cluster with controllers, and on one with ZooKeeper.
func onClusters(t *testing.T, test func(t *testing.T, onZooKeeper bool)) {
	for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
		t.Run(name, func(t *testing.T) {
			if testing.Short() && onZooKeeper {
				t.Skip("-short tests only clusters with controllers")
			}
			t.Parallel()
			test(t, onZooKeeper)
		})
	}
}

func TestRollingUpgrade(t *testing.T) {
	fromSomeReleases(t, isLatest, func(t *testing.T, old release) {
		onClusters(t, func(t *testing.T, onZooKeeper bool) {
			d := fill(startCluster(t, old, onZooKeeper))
			l := startLoad(d.site)
			roll := func(binary, step string) {
				if d.zoo != nil {
					d.zoo.Stop(t)
					d.zoo.RestartAs(t, binary)
				}
				for i, n := range d.nodes {
					d.replace(n, binary)
					// Give the restarted node its leaderships back, so that each version has to
					// replicate from the other.
					d.tool("leader-election", "--election-type preferred --all-topic-partitions")
					l.awaitProgress()
					d.verify(fmt.Sprintf("%s of node %d", step, i+1))
				}
			}
			roll(kit.Binary(t), "upgrade")
			d.carryOn()
			d.useNewFeatures()
			roll(old.binary, "rollback")
			l.finish()
		})
	})
}

// TestAllNodesAtOnce ends all nodes of a release, and starts the current version on their data. The
// registrations of the old nodes are still in the metadata, and must not hold up the start.
func TestAllNodesAtOnce(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		onClusters(t, func(t *testing.T, onZooKeeper bool) {
			for name, end := range endings {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					d := fill(startCluster(t, old, onZooKeeper))
					end(d.site)
					d.start(kit.Binary(t))
					d.verify("after the upgrade")
					d.raiseFeatures(allFeatures)
					d.carryOn() // finish the transactions that were open while the features changed
					d.useNewFeatures()
				})
			}
		})
	})
}

// TestCopyOfTheDirectoriesIsTheWayBack returns to an outdated release, as the manual describes it.
func TestCopyOfTheDirectoriesIsTheWayBack(t *testing.T) {
	fromSomeReleases(t, isOutdated, func(t *testing.T, old release) {
		d := fill(startNode(t, old))
		d.stop()
		restore := d.backUp()
		d.start(kit.Binary(t))
		d.raiseFeatures(allFeatures)
		d.tool("topics", "--delete --topic plain")
		d.stop()
		restore()
		d.start(old.binary)
		d.verify("after the restore of the old version")
	})
}
