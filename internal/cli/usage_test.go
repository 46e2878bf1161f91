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

func TestHelpListsEachCommandOnceAndBeginsWithUp(t *testing.T) {
	var out strings.Builder
	commands := append(ServerCommands(nil), Commands()...)
	Execute(t.Context(), []string{"gregor", "--help"}, tool.IO{Out: &out, Err: &out}, commands)
	if !strings.Contains(out.String(), "gregor [command]\n\nGet started:\n  up ") {
		t.Errorf("the help does not begin with up:\n%s", &out)
	}
	for _, c := range append(commands, tool.Command{Name: "completion"}, tool.Command{Name: "help"}) {
		if n := strings.Count(out.String(), "\n  "+c.Name+" "); n != 1 {
			t.Errorf("the help lists %s %d times, want once; see helpGroups", c.Name, n)
		}
	}
}

func TestHelpShowsArgumentsAndChoices(t *testing.T) {
	for _, c := range []struct{ command, want string }{
		{"consume", "Usage: gregor consume TOPIC [options]"},
		{"load", "Usage: gregor load TOPIC [options]"},
		{"profile add", "Usage: gregor profile add NAME [options]"},
		{"consume", "How to decode the values. One of: auto, "},
		{"produce", "One of: partition, timestamp, headers."},
		{"acls", "one of Kafka's own authorizers. --"},
	} {
		var out strings.Builder
		Execute(t.Context(), strings.Fields("gregor "+c.command+" --help"), tool.IO{Out: &out, Err: &out}, Commands())
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), c.want) {
			t.Errorf("the help of %s lacks %q", c.command, c.want)
		}
	}
}
