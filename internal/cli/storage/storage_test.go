package storage

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/base/properties"
	"gregor/internal/cli/tool"
)

func storage(t *testing.T, args ...string) (code int, out, err string) {
	t.Helper()
	var o, e bytes.Buffer
	code = run(t.Context(), args, tool.IO{In: strings.NewReader(""), Out: &o, Err: &e})
	return code, o.String(), e.String()
}

// `storage format` must reject a ZooKeeper configuration, with the same message as Apache Kafka
// 3.9.
func TestNodeOnZooKeeperIsNotFormatted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "s.properties")
	if err := os.WriteFile(file,
		[]byte("broker.id=1\nzookeeper.connect=localhost:2181\n"+properties.Line("log.dirs", t.TempDir())), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, text := storage(t, "format", "-c", file, "-t", "AAAAAAAAAAAAAAAAAAAAAg"); code != 1 ||
		!strings.Contains(text, "appears to be for a legacy cluster. Formatting is only supported for clusters in KRaft mode.") {
		t.Errorf("exit code %d: %s", code, text)
	}
}

func TestDirectoriesAreFormattedAndDescribed(t *testing.T) {
	dir := t.TempDir()
	a, b := filepath.Join(dir, "a"), filepath.Join(dir, "b")
	file := filepath.Join(dir, "s.properties")
	if err := os.WriteFile(file, []byte("node.id=1\n"+properties.Line("log.dirs", a)), 0o600); err != nil {
		t.Fatal(err)
	}
	code, id, _ := storage(t, "random-uuid")
	if code != 0 || !regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_-]{21}\n$`).MatchString(id) {
		t.Fatalf("random-uuid: %d %q", code, id)
	}
	id = strings.TrimSpace(id)
	step := func(args string, wantCode int, wantOut, wantErr string) {
		t.Helper()
		code, out, err := storage(t, strings.Fields(args)...)
		if code != wantCode || !regexp.MustCompile("^(?s:"+wantOut+")$").MatchString(out) || !strings.Contains(err, wantErr) {
			t.Errorf("storage %s: exit code %d\n%s\n%s", args, code, out, err)
		}
	}
	step("info -c "+file, 1, "Found problem:\n  "+regexp.QuoteMeta(a)+" does not exist\n\n", "")
	for flags, want := range map[string]string{
		"-f z": "Can't parse feature=level string z", "-f z=1": "unknown feature z", "-f transaction.version=3": "use a level from 0 to 2",
		"-r 2.8": "Unknown metadata.version '2.8'", "-r 4.5-IV0": "metadata.version=34 is not supported",
		"-r 4.3 -f metadata.version=30":                "ambiguity",
		"-f kraft.version=1":                           "Cannot set kraft.version to 1",
		"-r 3.9 -f eligible.leader.replicas.version=1": "needs metadata.version 4.0-IV1",
		"-r 3.4 -S SCRAM-SHA-256=[name=a,password=b]":  "SCRAM is only supported",
	} {
		step("format -c "+file+" -t "+id+" "+flags, 1, "", want)
	}
	step("format -c "+file+" -t "+id, 0, "Formatting metadata directory "+regexp.QuoteMeta(a)+" with metadata.version 4.4-IV2.\n", "")
	step("format -c "+file+" -t "+id, 1, "",
		"Log directory "+a+" is already formatted. Use --ignore-formatted to ignore this directory and format the others.")
	step("format --config="+file+" --cluster-id="+id+" --ignore-formatted --standalone",
		0, "All of the log directories are already formatted.\n", "")
	step("format -c "+file+" -t other -g", 1, "", "Expected other, but read "+id)
	step("info --config "+file, 0, "Found log directory:\n  "+regexp.QuoteMeta(a)+"\n\nFound metadata: {cluster.id="+
		id+", directory.id=[A-Za-z0-9_-]{22}, node.id=1, version=1}\n\n", "")
	if err := os.WriteFile(file, []byte("node.id=1\n"+properties.Line("log.dirs", a+","+b)), 0o600); err != nil {
		t.Fatal(err)
	}
	step("format -c "+file+" -t "+id+" -g", 0, "Formatting data directory "+regexp.QuoteMeta(b)+" with metadata.version 4.4-IV2.\n", "")
	step("info -c "+file, 0, "Found log directories:\n  "+regexp.QuoteMeta(a)+"\n  "+regexp.QuoteMeta(b)+"\n\nFound metadata: .*\n\n", "")
	step("info -c "+file+" --output json", 0, `\{.*"directories".*\}\s*`, "")
	if err := os.WriteFile(file, []byte("node.id=2\n"+properties.Line("log.dirs", a)), 0o600); err != nil {
		t.Fatal(err)
	}
	step("format -c "+file+" -t "+id+" -g", 1, "", "Expected 2, but read 1")
}

func TestInvalidArgumentsPrintTheUsage(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"", "too few arguments"},
		{"bogus", "invalid choice: 'bogus'"},
		{"info", "argument --config/-c is required"},
		{"format -c x", "argument --cluster-id/-t is required"},
		{"format -c x -t", "expected one argument"},
		{"info -c x --nothing", "unrecognized arguments: '--nothing'"},
		{"format @/nowhere/x", "Could not read arguments from file '/nowhere/x'"},
		{"info -c /nowhere/x", "no such file"},
	} {
		if code, _, err := storage(t, strings.Fields(c.args)...); code != 1 || !strings.Contains(err, c.want) {
			t.Errorf("%q: exit code %d, %s", c.args, code, err)
		}
	}
	for _, args := range []string{"--help", "info -h", "format --help", "random-uuid -h"} {
		if code, out, _ := storage(t, strings.Fields(args)...); code != 0 || !strings.HasPrefix(out, "usage: kafka-storage") {
			t.Errorf("%q: exit code %d, %s", args, code, out)
		}
	}
}

func TestFormatValidatesAndStoresInitialVoters(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "s.properties")
	config := func(id, more string) string {
		t.Helper()
		data := filepath.Join(dir, "data-"+id)
		text := "node.id=" + id + "\n" + properties.Line("log.dirs", data) +
			"controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:9093\n" + more
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return data
	}
	const controller = "process.roles=controller\nlisteners=CONTROLLER://localhost:9093\n"
	const broker = "process.roles=broker\nlisteners=PLAINTEXT://localhost:9092\n"
	const three = "1@h:9093:JEXY6aqzQY-32P5TStzaFg,2@[::1]:9093:MvDxzVmcRsaTz33bUuRU6A"
	for i, c := range []struct {
		id, props, args string
		want            string // expected in stdout, or in stderr if the command fails
		snapshot        bool
	}{
		{"1", controller, "", "you must specify one of the following: --standalone, --initial-controllers, or --no-initial-controllers.",
			false},
		{"1", controller, "--standalone --no-initial-controllers", "not allowed with argument --standalone/-s", false},
		{"1", controller, "-s -I " + three, "not allowed with argument --standalone/-s", false},
		{"4", broker, "--standalone", "You can only use --standalone on a controller.", false},
		{"1", controller, "-I 1:h", "No @ found in dynamic voter string.", false},
		{"1", controller, "--initial-controllers=@h", "Invalid @ at beginning", false},
		{"1", controller, "-I 1@", "No hostname found after node id.", false},
		{"1", controller, "-I -1@h:1:x", "Invalid negative node id -1", false},
		{"1", controller, "-I 1@[::1", "no right bracket", false},
		{"1", controller, "-I 1@[::1]9:x", "Port section must start with a colon.", false},
		{"1", controller, "-I 1@h", "No colon following hostname could be found.", false},
		{"1", controller, "-I 1@h:9093", "No colon following port could be found.", false},
		{"1", controller, "-I 1@h:x:y", "Failed to parse port", false},
		{"1", controller, "-I 1@h:99999:y", "Invalid port 99999", false},
		{"1", controller, "-I 1@h:1:y", "Failed to parse directory ID", false},
		{"1", controller, "-I " + three + "," + three, "Node id 1 was specified more than once.", false},
		{"1", controller, "-I ,", "No voters given.", false},
		{"1", controller, "--standalone", "Formatting dynamic metadata voter directory ", true},
		{"2", controller, "--no-initial-controllers", "Formatting metadata directory ", false},
		{"3", controller, "--initial-controllers=" + three, "Formatting dynamic metadata directory ", true},
		{"4", broker, "", "Formatting metadata directory ", false},
	} {
		data := config(c.id, c.props)
		code, out, errs := storage(t, strings.Fields("format -t cluster -c "+file+" "+c.args)...)
		if !strings.Contains(out+errs, c.want) || (code == 0) != strings.HasPrefix(c.want, "Formatting") {
			t.Errorf("%d: %s: code %d\n%s%s", i, c.args, code, out, errs)
		}
		_, err := os.Stat(filepath.Join(data, "__cluster_metadata-0", "00000000000000000000-0000000000.checkpoint"))
		if (err == nil) != c.snapshot {
			t.Errorf("%d: %s: snapshot of voters: %v", i, c.args, err)
		}
	}
}
