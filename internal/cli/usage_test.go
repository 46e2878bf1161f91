package cli

import (
	"strings"
	"testing"

	"gregor/internal/cli/tool"
)

// The usage of gregor and of its own commands lists --help and --version without values.
func TestUsageShowsSwitchesWithoutValues(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"--help", "Flags:\n  -h, --help      help for gregor\n  -v, --version   version for gregor\n"},
		{"help completion", "Flags:\n  -h, --help   help for completion\n"},
	} {
		var out strings.Builder
		Execute(t.Context(), strings.Fields("gregor "+c.args), tool.IO{Out: &out, Err: &out}, nil)
		if !strings.Contains(out.String(), c.want) {
			t.Errorf("gregor %s: got\n%s\nwant it to contain\n%s", c.args, out.String(), c.want)
		}
	}
}
