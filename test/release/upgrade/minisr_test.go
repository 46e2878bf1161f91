package upgrade

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestMinISRFollowsTheFileAcrossRollbacks checks that earlier releases run with the stored setting
// min.insync.replicas.of.file, and keep it for the next upgrade.
func TestMinISRFollowsTheFileAcrossRollbacks(t *testing.T) { fromReleases(t, minISRAcrossRollbacks) }

func minISRAcrossRollbacks(t *testing.T, old release) {
	current := kit.Binary(t)
	o := kit.Options{Ours: true, Binary: old.binary, Dir: t.TempDir()}
	node := kit.Start(t, o)
	restart := func(binary string, inFile int) {
		kit.Must(t, node.Stop())
		o.Binary = binary
		o.Extra = []string{"min.insync.replicas.follow.file=true", fmt.Sprint("min.insync.replicas=", inFile)}
		node = kit.Start(t, o)
	}
	// configs runs the tool of the node's own release until it prints all the wanted texts.
	configs := func(args string, wanted ...string) {
		t.Helper()
		command := strings.Fields("configs --broker-defaults --bootstrap-server " + node.Addr + " " + args)
		kit.Eventually(t, func() error {
			out, err := exec.CommandContext(t.Context(), o.Binary, command...).CombinedOutput()
			for _, want := range wanted {
				if err != nil || !strings.Contains(string(out), want) {
					return fmt.Errorf("%s: want %q, got %v:\n%s", args, want, err, out)
				}
			}
			return nil
		})
	}
	restart(current, 3)
	configs("--describe", " min.insync.replicas=3", ".of.file=3")

	// The file changes during a rollback.
	restart(old.binary, 2)
	configs("--describe", " min.insync.replicas=3", ".of.file=")
	configs("--alter --add-config log.retention.ms=7654321", "Completed")
	restart(current, 2)
	configs("--describe", " min.insync.replicas=2", ".of.file=2", "log.retention.ms=7654321")

	// The operator stores a value during a rollback.
	restart(old.binary, 2)
	configs("--alter --add-config min.insync.replicas=1", "Completed")
	restart(current, 3)
	configs("--describe", " min.insync.replicas=1", ".of.file=3")

	// After a deletion of the setting, the next upgrade is like the first.
	restart(old.binary, 3)
	configs("--alter --delete-config min.insync.replicas.of.file", "Completed")
	restart(current, 3)
	configs("--describe", " min.insync.replicas=3", ".of.file=3")
}
