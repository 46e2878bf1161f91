package balance

import (
	"strings"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

// Invalid options must be reported before the tool connects. The bootstrap address has no port, so
// any attempt to connect would fail with "Invalid address" instead.
func TestBadOptionsAreRefusedBeforeConnecting(t *testing.T) {
	for line, want := range map[string]string{
		"balance --execute --cancel":                   "can't be used with",
		"balance --throttle 0":                         "none for no limit",
		"balance --throttle 50Mbit":                    "50MiB",
		"balance --parallel 0":                         "at least 1",
		"balance --replication-factor 3":               "needs --topic",
		"balance --topic a --replication-factor 0":     "from 1",
		"balance --topic a --replication-factor 40000": "from 1",
		"balance --topic= --execute":                   "is empty",
		"balance --topic a b --execute":                `"b" belongs to no option`,
		"balance --execute --dry-run":                  "not a recognized option",
		"decommission --execute":                       "Missing required option(s) [id]",
		"decommission --id -1":                         "ids of nodes",
		"decommission --id 1,,2":                       "ids of nodes",
		"decommission --id 4294967297":                 "ids of nodes",
		"decommission --id 3 4 --execute":              `"4" belongs to no option`,
		"decommission --id 3 --log-dir= --execute":     "log-dir is empty",
		"decommission --id 3,4 --throttle 1MiB":        "Invalid address",
	} {
		words := strings.Fields(line)
		command, _ := tool.Lookup([]tool.Command{Command(), DecommissionCommand()}, words[0])
		code, stdout, stderr := tooltest.Run(t, command, "", append(words[1:], "--bootstrap-server", "localhost")...)
		message, _, _ := strings.Cut(stderr, "\n")
		if code != 1 || stdout != "" || !strings.Contains(message, want) {
			t.Errorf("%s: got %d, %q and %q; want 1 and only the error %q", line, code, stdout, message, want)
		}
	}
}
