package upgrade

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestOneNode(t *testing.T) { fromReleases(t, oneNode) }

func oneNode(t *testing.T, old release) {
	for name, end := range map[string]func(*site){"stopped": (*site).stop, "killed": func(s *site) { s.nodes[0].Kill() }} {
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
			verifyNew := d.addNewMetadata()
			restart(old.binary, "after the rollback")
			restart(current, "after the second upgrade")
			verifyNew()
			d.raiseFeatures(allFeatures)
			d.verify("with raised features")
			d.useNewFeatures()
			end(d.site)
			d.rollBackLate(d.nodes[0])
			d.start(current)
			d.verify("after a rollback that came too late")
		})
	}
}

// rollBackLate starts the old release on a stopped node after the feature levels have been raised.
// A release that knows only the old metadata format must refuse to start. Any other release must
// serve the data. The node is stopped again afterwards.
func (d *data) rollBackLate(n *kit.Server) {
	d.t.Helper()
	err := n.RestartAs(d.t, d.old.binary)
	if !d.old.oldFormat {
		kit.Must(d.t, err)
		d.awaitReplicas()
		d.verify("after a rollback with raised features")
		kit.Must(d.t, n.Stop())
		return
	}
	if err == nil || !regexp.MustCompile(`server-start: .*(metadata.version 33|UNSUPPORTED_VERSION)`).MatchString(err.Error()) {
		d.t.Fatalf("the old version must refuse the raised features: %v", err)
	}
}

// onClusters runs a test twice for each old release: on a KRaft cluster and on a ZooKeeper cluster,
// both filled with data. The gate argument lists the combinations that always run, as
// "<release>/controllers" or "<release>/zookeeper". The others run only in the soak test.
func onClusters(t *testing.T, gate []string, test func(t *testing.T, d *data, current string)) {
	fromReleases(t, func(t *testing.T, old release) {
		for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
			t.Run(name, func(t *testing.T) {
				if !slices.Contains(gate, old.number+"/"+name) {
					kit.SoakOnly(t)
				}
				t.Parallel()
				test(t, fill(startCluster(t, old, onZooKeeper)), kit.Binary(t))
			})
		}
	})
}

func TestRollingUpgrade(t *testing.T) {
	onClusters(t, []string{"0.1.0/zookeeper", "0.2.0/controllers", "0.3.0/controllers"}, func(t *testing.T, d *data, current string) {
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
				if mixed := i < len(d.nodes)-1; mixed && d.old.oldFormat {
					if r := kit.Tool(kit.Context(t), t, "", "features", d.command(allFeatures)...); r.Code == 0 ||
						!strings.Contains(r.Stdout+r.Stderr, "support") {
						t.Fatalf("features must not be raised while an old node runs: %+v", r)
					}
				}
			}
		}
		roll(current, "upgrade")
		d.carryOn()
		verifyNew := d.addNewMetadata()
		roll(d.old.binary, "rollback")
		roll(current, "second upgrade")
		verifyNew()

		d.raiseFeatures(allFeatures)
		if d.zoo == nil {
			d.raiseFeatures("upgrade --release-version 4.4")
		}
		d.verify("with raised features")
		d.useNewFeatures()
		kit.Must(t, d.nodes[0].Stop())
		d.rollBackLate(d.nodes[0])
		kit.Must(t, d.nodes[0].RestartAs(t, current))
		d.awaitReplicas()
		l.finish()
		d.verify("after a rollback that came too late")
	})
}

func TestBackupAndRestore(t *testing.T) {
	onClusters(t, []string{"0.1.0/controllers", "0.2.0/zookeeper"}, func(t *testing.T, d *data, current string) {
		d.stop()
		restoreOld, old := d.backUp(), *d
		d.start(current)
		d.verify("after an upgrade of all nodes at once")
		d.raiseFeatures(allFeatures)
		d.carryOn() // finish the transactions that were open while the features changed
		d.useNewFeatures()
		d.stop()
		restore := d.backUp()

		d.start(current)
		d.tool("topics", "--delete --topic plain")
		d.stop()
		restore()
		d.start(current)
		d.verify("after the restore of a deleted topic")

		d.stop()
		restoreOld()
		d.start(d.old.binary)
		old.verify("after the restore of the old version")
	})
}
