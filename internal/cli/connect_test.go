package cli

import (
	"strings"
	"testing"

	"gregor/internal/cli/tool"
)

func TestConnectScriptsSayWhereTheyAre(t *testing.T) {
	for line, want := range map[string]string{
		"gregor connect-standalone worker.properties":   "its connect-standalone.sh",
		"/opt/kafka/bin/connect-distributed.sh -daemon": "its connect-distributed.sh",
		"gregor kafka-mirror-maker.sh":                  "its connect-mirror-maker.sh",
		"gregor connect-nothing":                        "unknown command",
	} {
		var out strings.Builder
		code := Execute(t.Context(), strings.Fields(line), tool.IO{Out: &out, Err: &out}, Commands())
		if code != 1 || !strings.Contains(out.String(), want) {
			t.Errorf("%s: got exit code %d and %q, want 1 and %q", line, code, &out, want)
		}
	}
}
