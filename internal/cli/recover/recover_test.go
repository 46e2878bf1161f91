package recover

import (
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
)

func TestOptionsThatDoNotFitAreRefused(t *testing.T) {
	broker := "--bootstrap-server " + tooltest.ClosedPort(t)
	for args, want := range map[string]string{
		"--execute":                                "either --config FILE or --bootstrap-server",
		"--config f " + broker:                     "either --config FILE or --bootstrap-server",
		broker + " --partition 1":                  "--partition needs --topic",
		broker + " --topic=":                       "is empty",
		broker + " --from d":                       `can't be used with option "[from]"`,
		"--config f --topic t":                     `can't be used with option "[topics, topic]"`,
		"--config f --export e --from d":           `can't be used with option "[from]"`,
		"--config f --from a b":                    "give each path its own --from",
		"--config f --remove-set-aside --from d":   `can't be used with option "[from]"`,
		"--config " + t.TempDir() + "/missing.txt": "missing.txt",
	} {
		code, stdout, stderr := tooltest.Run(t, Command(), "", strings.Fields(args)...)
		if code != 1 || !strings.Contains(stdout+stderr, want) {
			t.Errorf("%s: got code %d and %.200q, want 1 and %q", args, code, stdout+stderr, want)
		}
	}
}
