package verifiable

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

func TestEachRecordFailsAfterMaxBlockWithoutABroker(t *testing.T) {
	config := filepath.Join(tooltest.WriteFiles(t, map[string]string{"config": "max.block.ms=20"}), "config")
	code, out, errs := tooltest.Run(t, ProducerCommand(), "",
		"--bootstrap-server", tooltest.ClosedPort(t), "--topic", "t", "--max-messages", "2", "--command-config", config)
	want := `TimeoutException","message":"Topic t not present in metadata after 20 ms."`
	if code != 0 || strings.Count(out, want) != 2 || !strings.Contains(out, `"sent":2,"acked":0`) {
		t.Errorf("got exit code %d and\n%s%s\nwant 0, and twice %s", code, out, errs, want)
	}
}
