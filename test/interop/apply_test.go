package interop

import (
	"os"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestApplyOnApacheKafka fills a broker of Apache Kafka from a file, exports it, and empties it.
func TestApplyOnApacheKafka(t *testing.T) {
	kit.SoakOnly(t) // it needs a broker of its own
	t.Parallel()
	s := kit.Start(t, kit.Options{Apache: true, Extra: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	}})
	run := func(line, input string, code int, want string) string {
		t.Helper()
		args := append(strings.Fields(line), "--bootstrap-server", s.Addr)
		r := kit.Tool(kit.Context(t), t, input, args[0], args[1:]...)
		if r.Code != code || !strings.Contains(r.Stdout+r.Stderr, want) {
			t.Fatalf("gregor %s ends with %d, want %d and %q:\n%s%s", line, r.Code, code, want, r.Stdout, r.Stderr)
		}
		return r.Stdout
	}
	const sample = "../features/apply/testdata/cluster.yaml"
	run("apply --execute --file "+sample, "", 0, "The cluster matches the file")
	exported := strings.Replace(string(kit.MustGet(os.ReadFile(sample))), "    password: {file: alice.password}\n", "", 1)
	run("export", "", 0, exported)
	run("apply --check --prune --file -", exported, 0, "")

	const orders = "topics:\n  - name: orders\n    partitions: 4\n    settings:\n"
	run("apply --execute --file -", orders+"      segment.ms: soon\n", 1, "line 5: topic orders: Invalid value soon")
	run("apply --execute --prune --file -", orders, 1, "retention.ms=604800000 instead of 2592000000")
	const none = "settings: {}\ngroups: []\nacls: []\nquotas: []\nusers: []\n"
	run("apply --execute --prune --allow-data-loss --file -", orders+none, 0, `- topic 0123`)
	run("export", "", 0,
		"topics:\n  - name: orders\n    partitions: 4\n    replicas: 1\n\ngroups: []\n\nacls: []\n\nquotas: []\n\nusers: []\n")
}
