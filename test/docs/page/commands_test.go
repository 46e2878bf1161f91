package page

import (
	"slices"
	"testing"
)

// Commands must find the shell commands in every Markdown notation that the docs use. It must not
// mistake settings, sample output or incomplete commands for runnable commands.
func TestCommands(t *testing.T) {
	for name, c := range map[string]struct {
		markdown string
		want     []string
	}{
		"comment":         {"    gregor up    # a broker\n    # more", []string{"gregor up"}},
		"continued":       {"1. Type\n\n        gregor up \\\n            --tiered", []string{"gregor up --tiered"}},
		"fenced":          {"Type\n```sh\nanything\n\nmore\n```", []string{"anything", "more"}},
		"unknown program": {"    frobnicate --now", []string{"frobnicate --now"}},
		"variable":        {"    A=1\n    B='x y' gregor up", []string{"A=1", "B='x y' gregor up"}},
		"only a variable": {"    KAFKA_OPTS=-Da=b", []string{"KAFKA_OPTS=-Da=b"}},
		"loop":            {"    for a in 1; do\n      ls\n    done\n    ls", []string{"for a in 1; do\n  ls\ndone", "ls"}},
		"here document":   {"    cat >a <<'END'\n    a=1\n    END\n    ls", []string{"cat >a <<'END'\na=1\nEND", "ls"}},
		"prompt":          {"    $ jq . a\n    {\n    }", []string{"jq . a"}},
		"table":           {"| a | `echo srvr \\| nc localhost 2181` |", []string{"echo srvr | nc localhost 2181"}},
		"wrapped span":    {"Run `gregor recover\n--config a`.", []string{"gregor recover --config a"}},
		"repeated":        {"See `make test`.\n\n    ls\n    make test", []string{"ls", "make test"}},
		"fragments":       {"`gregor balance --cancel`, `gregor recover --config a ...`, `log.dirs`", nil},
		"settings":        {"    listeners=SSL://:9092\n\n```go\ngo run()\n```", nil},
	} {
		var got []string
		for _, command := range Commands(c.markdown) {
			if !command.Fragment {
				got = append(got, command.Text)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
