package upgrade

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestOneNode(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*site){"stopped": (*site).stop, "killed": func(s *site) { s.nodes[0].Kill() }} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			current := kit.Binary(t)
			d := fill(startNode(t))
			restart := func(binary, step string) {
				t.Helper()
				end(d.site)
				d.start(binary)
				d.verify(step)
			}
			restart(current, "after the upgrade")
			d.carryOn()
			verifyNew := d.addNewMetadata()
			restart(released, "after the rollback")
			restart(current, "after the second upgrade")
			verifyNew()
			d.raiseFeatures(allFeatures)
			d.verify("with raised features")
			d.useNewFeatures()
			end(d.site)
			d.wantRefusal(d.nodes[0])
			d.start(current)
			d.verify("after a rollback that came too late")
		})
	}
}

// wantRefusal checks that the old version does not start on a stopped node after the features were raised.
func (s *site) wantRefusal(n *kit.Server) {
	s.t.Helper()
	err := n.RestartAs(s.t, released)
	if err == nil || !regexp.MustCompile(`server-start: .*(metadata.version 33|UNSUPPORTED_VERSION)`).MatchString(err.Error()) {
		s.t.Fatalf("the old version must refuse the raised features: %v", err)
	}
}

// onClusters runs a test on a filled cluster with controllers, and on one with ZooKeeper.
func onClusters(t *testing.T, test func(t *testing.T, d *data, current string)) {
	t.Parallel()
	for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, fill(startCluster(t, onZooKeeper)), kit.Binary(t))
		})
	}
}

func TestRollingUpgrade(t *testing.T) {
	onClusters(t, func(t *testing.T, d *data, current string) {
		l := startLoad(d.site)
		roll := func(binary, step string) {
			if d.zoo != nil {
				d.zoo.Stop(t)
				d.zoo.RestartAs(t, binary)
			}
			for i, n := range d.nodes {
				d.replace(n, binary)
				// The node leads again, so that each version follows the other.
				d.tool("leader-election", "--election-type preferred --all-topic-partitions")
				l.awaitProgress()
				d.verify(fmt.Sprintf("%s of node %d", step, i+1))
				if mixed := i < len(d.nodes)-1; mixed {
					if r := kit.Tool(kit.Context(t), t, "", "features", d.command(allFeatures)...); r.Code == 0 || !strings.Contains(r.Stdout+r.Stderr, "support") {
						t.Fatalf("features must not be raised while an old node runs: %+v", r)
					}
				}
			}
		}
		roll(current, "upgrade")
		d.carryOn()
		verifyNew := d.addNewMetadata()
		roll(released, "rollback")
		roll(current, "second upgrade")
		verifyNew()

		d.raiseFeatures(allFeatures)
		if d.zoo == nil {
			d.raiseFeatures("upgrade --release-version 4.4")
		}
		d.verify("with raised features")
		d.useNewFeatures()
		must(t, d.nodes[0].Stop())
		d.wantRefusal(d.nodes[0])
		must(t, d.nodes[0].RestartAs(t, current))
		d.awaitReplicas()
		l.finish()
		d.verify("after a rollback that came too late")
	})
}

func TestBackupAndRestore(t *testing.T) {
	onClusters(t, func(t *testing.T, d *data, current string) {
		d.stop()
		restoreOld, old := d.backUp(), *d
		d.start(current)
		d.verify("after an upgrade of all nodes at once")
		d.raiseFeatures(allFeatures)
		d.carryOn() // these transactions were open while the features changed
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
		d.start(released)
		old.verify("after the restore of the old version")
	})
}
