package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// An earlier release creates a data folder with `gregor up`. The current build must start on both
// the folder and a copy of it, and deleting a topic in the copy must not affect the original.
// Afterwards the latest release must still start on the original.
func TestFoldersOfUp(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		if !old.hasTiering {
			kit.SoakOnly(t)
		}
		modes := []string{"--brokers=1", "--brokers=2"}
		if old.hasLogins {
			modes = append(modes, "--secure")
		}
		for _, mode := range modes {
			t.Run(mode, func(t *testing.T) {
				t.Parallel()
				copyFolderOfUp(t, old, mode)
			})
		}
	})
}

func copyFolderOfUp(t *testing.T, old release, mode string) {
	args := []string{"up", mode, "--port", strconv.Itoa(kit.FreePorts(t, 3))}
	if mode != "--secure" {
		args[3] = "0"
	}
	if old.hasTiering {
		args = append(args, "--tiered")
	}
	data, copied := filepath.Join(t.TempDir(), "größe 1"), filepath.Join(t.TempDir(), "Acme, Inc")
	topicOnUp(t, old.binary, args, data, "--create")
	if err := os.CopyFS(copied, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	if out := topicOnUp(t, kit.Binary(t), args, copied, "--delete"); strings.Contains(out, "Copying its store") != old.hasTiering {
		t.Errorf("%s: want a store of its own only for a copy of tiered data:\n%s", mode, out)
	}
	topicOnUp(t, kit.Binary(t), args, data, "--describe")
	if isLatest(old) {
		topicOnUp(t, old.binary, args, data, "--describe")
	}
}

// topicOnUp starts `gregor up`, runs kafka-topics with the given action on the topic "kept", and
// stops it again. It returns the output of `gregor up`.
func topicOnUp(t *testing.T, binary string, args []string, data, action string) string {
	t.Helper()
	up := kit.StartProcess(t, exec.Command(binary, append(args, "--data", data)...))
	addr := kit.AwaitMatch(t, up.Out.String, `listens at (localhost:\d+)`)[1]
	topics := []string{"--bootstrap-server", addr, action, "--topic", "kept"}
	if slices.Contains(args, "--secure") {
		topics = append(topics, "--command-config", filepath.Join(data, "secure", "clients", "admin.properties"))
	}
	kit.MustTool(t, "topics", topics...)
	if slices.Contains(args, "--tiered") {
		kit.Until(t, "the store is claimed", func() bool {
			_, err := os.Stat(filepath.Join(data+"-tiered", "gregor", "owner.json"))
			return err == nil
		})
	}
	if err := up.Cmd.Process.Signal(os.Interrupt); err != nil || up.Wait(t) != 0 {
		t.Fatalf("gregor up did not end cleanly: %v\n%s", err, up.Out.String())
	}
	return up.Out.String()
}
