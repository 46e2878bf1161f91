package e2e

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// playPatience is the timeout for one run of the tutorial. It is generous because the machine may
// be busy.
const playPatience = 3 * time.Minute

// play runs `gregor tutorial` with the given binary, from an empty working directory. It returns
// the exit code, the output, and the directory that it passed as TMPDIR.
func play(t *testing.T, binary string, args ...string) (code int, out, temp string) {
	t.Helper()
	temp = t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), playPatience)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, append([]string{"tutorial"}, args...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "TMPDIR="+temp)
	text, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(text), temp
}

func skipTutorial(t *testing.T) {
	t.Helper()
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("a command of ours, which needs a shell")
	}
}

// TestTutorial runs the full `gregor tutorial`. It fails if a step has an unexpected result, or if
// a record is lost or duplicated. If GREGOR_ZOOKEEPER is set, it uses Apache ZooKeeper.
func TestTutorial(t *testing.T) {
	skipTutorial(t)
	home := newHome(t)
	parallelInGate(t)
	// Reserve the ports. Otherwise a tutorial in a parallel test could take the port of a broker
	// that is temporarily stopped.
	args := []string{"--port", strconv.Itoa(kit.FreePorts(t, 4))}
	if os.Getenv("GREGOR_ZOOKEEPER") != "" {
		args = append(args, "--zookeeper", zookeeper.StartAny(t).Connect)
	}
	code, out, _ := play(t, filepath.Join(home, "build", "gregor"), args...)
	if code != 0 || !strings.Contains(out, "Every outcome is as the tutorial says, in ") {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	for _, step := range []string{"8a", "8b", "8c", "8e"} {
		if !regexp.MustCompile(`(?m)^  ` + step + `  ok `).MatchString(out) {
			t.Errorf("step %s was not played:\n%s", step, out)
		}
	}
}

// `gregor tutorial --short` succeeds, prints the result of each step, and leaves no temporary files
// behind.
func TestPlayTutorial(t *testing.T) {
	skipTutorial(t)
	home := newHome(t)
	parallelInGate(t)
	code, out, temp := play(t, filepath.Join(home, "build", "gregor"), "--short")
	if code != 0 || !strings.Contains(out, "Every outcome is as the tutorial says, in ") {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	for _, want := range []string{
		`(?m)^\$ bin/kafka-topics\.sh --create --bootstrap-server localhost:\d+ --topic kafka_temp_topic --partitions 3 --replication-factor 3$`,
		`(?m)^broker 1 +\| \$ bin/kafka-server-start\.sh config/server1\.properties$`,
		`│ partition 0 +│ (LEADS|follows)`,
		`(?m)^  1   ok +\d+\.\d\d s  The coordinator and three brokers serve`,
		`(?m)^  8a  not played: --short leaves it out$`,
		`(?m)^  8e  ok `,
	} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("no %s in\n%s", want, out)
		}
	}
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
	if strings.Contains(out, "\x1b") {
		t.Error("colours, and no terminal")
	}
}

// If a step of `gregor tutorial` has an unexpected result, the command exits with code 1, reports
// which step failed, and keeps the logs.
func TestPlayTutorialFails(t *testing.T) {
	skipTutorial(t)
	home := newHome(t)
	// Replace one tool with a script that prints an offset which the tutorial does not expect.
	if err := os.WriteFile(filepath.Join(home, "bin", "kafka-get-offsets.sh"),
		[]byte("#!/bin/sh\necho kafka_temp_topic:0:3\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	parallelInGate(t)
	binary := filepath.Join(home, "build", "gregor")
	code, out, temp := play(t, binary, "--short", "--output", "json")
	var verdict struct {
		OK        bool
		Directory string
		Steps     []struct {
			Step, Error, Skipped string
			OK                   bool
		}
	}
	if err := json.Unmarshal([]byte(out), &verdict); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if code != 1 || verdict.OK || len(verdict.Steps) < 4 || !verdict.Steps[1].OK || verdict.Steps[2].OK || verdict.Steps[3].Skipped == "" {
		t.Fatalf("exit code %d, %+v", code, verdict)
	}
	if want := `does not print "kafka_temp_topic:0:1\n"`; !strings.Contains(verdict.Steps[2].Error, want) {
		t.Errorf("%q, want %q", verdict.Steps[2].Error, want)
	}
	if filepath.Dir(verdict.Directory) != temp || !exists(filepath.Join(verdict.Directory, "logs", "broker-2.log")) {
		t.Errorf("the logs are in %s", verdict.Directory)
	}
	for _, name := range []string{"broker-0.log", "broker-1.log", "broker-2.log"} {
		log, err := os.ReadFile(filepath.Join(verdict.Directory, "logs", name))
		if err != nil || !strings.Contains(string(log), "[node] stopped") {
			t.Errorf("%s: the broker was not ended (%v)\n%s", name, err, log)
		}
	}

	code, out, _ = play(t, binary, "--short")
	for _, want := range []string{
		"  3   FAILED ", "  4   not played: a step before it failed",
		"Not as the tutorial says, after ", "Look at: ", "Files, logs and data are in ",
	} {
		if code != 1 || !strings.Contains(out, want) {
			t.Errorf("exit code %d, no %q in\n%s", code, want, out)
		}
	}
}

// replaceControllerOnce is a fake zookeeper-shell.sh. On the first "get /controller", it forces the
// election of another broker as controller before it answers.
const replaceControllerOnce = `#!/bin/sh
server=$1
shift
shell() { bin/gregor zookeeper-shell "$server" "$@"; }
controller() { until shell get /controller | grep -o '"brokerid":[0-9]*'; do kill -0 $$ || exit; done; }
if [ "$*" = "get /controller" ] && mkdir "$TMPDIR/replaced" 2>/dev/null; then
	first=$(controller)
	while [ "$(controller)" = "$first" ]; do shell delete /controller; done
fi
shell "$@"
`

// After the tutorial kills the controller, the controller may change once more before the tutorial
// reads /controller from ZooKeeper. The tutorial must then ask again instead of failing.
func TestTutorialAsksForTheControllerAgain(t *testing.T) {
	skipTutorial(t)
	home := newHome(t)
	if err := os.WriteFile(filepath.Join(home, "bin", "zookeeper-shell.sh"), []byte(replaceControllerOnce), 0o755); err != nil {
		t.Fatal(err)
	}
	parallelInGate(t)
	code, out, temp := play(t, filepath.Join(home, "build", "gregor"))
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	if !exists(filepath.Join(temp, "replaced")) {
		t.Errorf("the tutorial has not read /controller:\n%s", out)
	}
}

// newHome creates a temporary installation with bin/, config/ and the binary under test.
//
// Call it before t.Parallel. Otherwise a process forked by another test could briefly inherit the
// descriptors of the files being written, and executing those files would fail with ETXTBSY.
func newHome(t *testing.T) string {
	t.Helper()
	home := t.TempDir()
	for _, dir := range []string{"bin", "config"} {
		if err := os.CopyFS(filepath.Join(home, dir), os.DirFS(filepath.Join(kit.Root(), dir))); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(home, "build"), 0o755); err != nil {
		t.Fatal(err)
	}
	to := filepath.Join(home, "build", "gregor")
	// A hard link fails across file systems, so fall back to copying.
	if err := os.Link(kit.Binary(t), to); err != nil {
		copyFile(t, kit.Binary(t), to)
	}
	return home
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	in, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.Copy(out, in)
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	if err != nil {
		t.Fatal(err)
	}
}
