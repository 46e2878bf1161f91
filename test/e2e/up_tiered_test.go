package e2e

import (
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestUpTiered moves records into the store of gregor up --tiered. A start that forgets the option is refused, and loses nothing.
func TestUpTiered(t *testing.T) {
	parallelInGate(t)
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("of our command, by a signal")
	}
	data := filepath.Join(t.TempDir(), "my data")
	start := func() (*kit.Process, string) {
		up := startUp(t, "--tiered", "--data", data, "--port", "0")
		return up, kit.AwaitMatch(t, up.Out.String, `(?s)listens at (localhost:\d+).*my data-tiered`)[1]
	}
	up, addr := start()
	kit.CreateTopic(t, addr, "t", 1, "remote.storage.enable", "true", "local.retention.bytes", "0", "internal.segment.bytes", "1000")
	client := kit.Client(t, addr)
	var sent []*kgo.Record
	for _, letter := range []string{"a", "b", "c"} {
		sent = append(sent, &kgo.Record{Topic: "t", Value: []byte(strings.Repeat(letter, 600))})
		kit.Produce(t, client, sent[len(sent)-1])
	}
	kit.Eventually(t, func() error {
		if got := kit.MustTool(t, "get-offsets", "--bootstrap-server", addr, "--topic", "t", "--time", "earliest-local"); got != "t:0:3\n" {
			return fmt.Errorf("the local start is %q", got)
		}
		return nil
	})
	interrupt(t, up, 5*time.Second)

	forgetful := startUp(t, "--data", data, "--port", "0")
	kit.AwaitText(t, forgetful.Out.String, "start it with gregor up --tiered")
	if code := forgetful.Wait(t); code != 1 {
		t.Errorf("the exit code without --tiered is %d, want 1", code)
	}
	_, addr = start()
	kit.SameRecords(t, sent, kit.ReadPartition(t, addr, "t", 0, 3))
}
