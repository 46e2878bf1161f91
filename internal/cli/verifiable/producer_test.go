package verifiable

import (
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

func TestEachRecordFailsAfterMaxBlockWithoutABroker(t *testing.T) {
	config := filepath.Join(tooltest.WriteFiles(t, map[string]string{"config": "max.block.ms=20"}), "config")
	args := []string{"--bootstrap-server", tooltest.ClosedPort(t), "--topic", "t", "--max-messages", "2", "--command-config", config}
	var events strings.Builder
	code := ProducerCommand().Exec(t.Context(), args, tool.IO{Out: &events, Err: io.Discard})
	out := events.String()
	want := `TimeoutException","message":"Topic t not present in metadata after 20 ms."`
	if code != 1 || strings.Count(out, want) != 2 || !strings.Contains(out, `"sent":2,"acked":0`) {
		t.Errorf("got exit code %d and\n%s\nwant 1, and twice %s", code, out, want)
	}
}
