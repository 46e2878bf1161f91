package e2e

import (
	"runtime"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestUpKeepsTheRetentionOfAnEarlierStart(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	args := []string{"--data", t.TempDir(), "--port", "0"}
	up := startUp(t, append(args, "--topic", "ledger", "--override", "log.retention.ms=-1")...)
	kit.AwaitText(t, up.Out.String, "Ctrl-C")
	interrupt(t, up, kit.Patience)

	seed := kit.AwaitMatch(t, startUp(t, args...).Out.String, `listens at (localhost:\d+);`)[1]
	got := kit.MustTool(t, "configs", "--bootstrap-server", seed, "--describe", "--all", "--topic", "ledger")
	if !strings.Contains(got, " retention.ms=-1 ") {
		t.Errorf("want retention.ms=-1, got:\n%s", got)
	}
}
