package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
)

// For the commands that start or stop a server, shell completion offers options only after the user
// has typed a dash. Without a dash, the user may want a file name.
func TestServerOptionsAreCompletedAfterADash(t *testing.T) {
	for _, c := range []struct {
		command, word string
		want          []string
	}{
		{"up", "--", []string{
			"--help", "--version", "--data", "--port", "--brokers", "--secure", "--tiered", "--registry-port", "--log-level",
			"--topic", "--file", "--override",
		}},
		{"up", "", nil},
		{"server-start", "-", []string{
			"-daemon", "--override", "--cluster-id-file",
			"--log-level", "--log-format", "--log-file-max-bytes", "--log-old-files", "--version",
		}},
		{"kafka-server-start.sh", "--o", []string{"--override"}},
		{"server-start", "", nil},
		{"server-stop", "--", []string{"--node-id", "--process-role", "--config", "--data", "--all", "--wait", "--signal"}},
		{"zookeeper-server-start", "-", []string{
			"-daemon", "--log-level", "--log-format", "--log-file-max-bytes", "--log-old-files", "--version",
		}},
		{"zookeeper-server-stop", "--p", []string{"--port"}},
	} {
		var out, errs bytes.Buffer
		code := Execute(t.Context(), []string{"gregor", "__complete", c.command, c.word},
			tool.IO{In: strings.NewReader(""), Out: &out, Err: &errs}, ServerCommands(func() {}))
		var got []string
		for line := range strings.Lines(out.String()) {
			if !strings.HasPrefix(line, ":") {
				got = append(got, strings.TrimSpace(line))
			}
		}
		if code != 0 || !slices.Equal(got, c.want) {
			t.Errorf("%s %q: exit code %d, %q, want %q", c.command, c.word, code, got, c.want)
		}
	}
}
