package upgrade

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

const refusal = "runs gregor 0.3.0 or earlier, which cannot be in one cluster with this version; " +
	"upgrade all nodes to 0.4.0 first, or stop all nodes before you start this version"

// TestOutdatedNodesAreRefused first tries a rolling upgrade that skips 0.4.0. Then it upgrades all
// nodes at once, and starts one of them with the old program by mistake.
func TestOutdatedNodesAreRefused(t *testing.T) {
	fromSomeReleases(t, isOutdated, func(t *testing.T, old release) {
		onClusters(t, func(t *testing.T, onZooKeeper bool) {
			current := kit.Binary(t)
			s := startCluster(t, old, onZooKeeper)
			s.tool("topics", "--create --topic kept")
			s.awaitReplicas()
			n := s.nodes[2]
			kit.Must(t, n.Stop())
			before := filesIn(t, n.Dir)
			if err := n.RestartAs(t, current); err == nil || !strings.Contains(err.Error(), refusal) {
				t.Fatalf("the start beside old nodes gives %v, want a refusal", err)
			}
			if after := filesIn(t, n.Dir); !slices.Equal(before, after) {
				t.Errorf("the refused start has changed these files:\n%s\nnow:\n%s", without(before, after), without(after, before))
			}
			kit.Must(t, n.RestartAs(t, old.binary))
			s.awaitReplicas()

			s.stop()
			s.start(current)
			kit.Must(t, n.Stop())
			mistake := kit.StartProcess(t, exec.Command(old.binary, "server-start", filepath.Join(n.Dir+".config", "server.properties")))
			kit.AwaitText(t, func() string { return s.nodes[0].Log() + s.nodes[1].Log() }, refusal)
			kit.Must(t, s.nodes[0].Stop())
			if err := s.nodes[0].RestartAs(t, current); err != nil {
				t.Fatalf("one old node keeps an upgraded one from starting: %v", err)
			}
			mistake.Kill()
			if out := mistake.Out.String(); strings.Contains(out, " started ") {
				t.Errorf("the old node has started in the upgraded cluster:\n%s", out)
			}
			kit.Must(t, n.RestartAs(t, current))
			s.awaitReplicas()
		})
	})
}

// TestOutdatedBrokerOfAnUpgradedControllerIsRefused upgrades the only controller, which has no
// other voter to ask, while a broker of the old release runs.
func TestOutdatedBrokerOfAnUpgradedControllerIsRefused(t *testing.T) {
	fromSomeReleases(t, isOutdated, func(t *testing.T, old release) {
		port := kit.FreePort(t)
		start := func(port int, properties ...string) *kit.Server {
			return kit.Start(t, kit.Options{Ours: true, Binary: old.binary, Port: port, Extra: properties})
		}
		listener, voters := "controller.listener.names=CONTROLLER", fmt.Sprint("controller.quorum.voters=9@localhost:", port)
		controller := start(port, listener, voters, "node.id=9", "process.roles=controller",
			fmt.Sprint("listeners=CONTROLLER://localhost:", port))
		broker := start(0, listener, voters, "process.roles=broker", "broker.heartbeat.interval.ms=100")

		kit.Must(t, controller.Stop())
		kit.Must(t, controller.RestartAs(t, kit.Binary(t)))
		kit.AwaitText(t, controller.Log, refusal)

		broker.Kill()
		if err := broker.RestartAs(t, old.binary); err == nil || !strings.Contains(err.Error(), "UNSUPPORTED_VERSION") {
			t.Fatalf("the start of the old broker gives %v, want a refused registration", err)
		}
		kit.Must(t, broker.RestartAs(t, kit.Binary(t)))
	})
}

// filesIn returns a line with the name and the checksum of each file below a directory.
func filesIn(t *testing.T, dir string) (lines []string) {
	kit.Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		lines = append(lines, fmt.Sprintf("%s %x", path, sha256.Sum256(content)))
		return err
	}))
	return lines
}
