package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
)

// TestDaemon checks kafka-server-start.sh -daemon:
//   - The broker is serving when the script returns.
//   - A second start fails, and the error names the process id of the first broker.
//   - kafka-server-stop stops the broker with the given node id.
//   - Each broker process has its own log file, which is rotated.
func TestDaemon(t *testing.T) {
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("bin/ is for our broker, and needs a shell")
	}
	dir, port := t.TempDir(), kit.FreePort(t)
	id := 1_000_000 + os.Getpid() // a unique node id, so that the stop script finds no other broker
	file := filepath.Join(dir, "server.properties")
	text := fmt.Sprintf("node.id=%d\nlisteners=PLAINTEXT://localhost:%d\nlog.dirs=%s\n", id, port, filepath.Join(dir, "data"))
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	script := func(name string, args ...string) (string, error) {
		cmd := exec.CommandContext(kit.Context(t), filepath.Join(kit.Root(), "bin", name), args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	// The option -name is accepted, but does not change the name of the log file.
	if out, err := script("kafka-server-start.sh", "-daemon", "-name", "other", "server.properties",
		"--log-format=json", "--log-file-max-bytes=1"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	stopped := false
	defer func() {
		if !stopped {
			script("kafka-server-stop.sh", fmt.Sprintf("--node-id=%d", id))
		}
	}()
	admin := kadm.NewClient(kit.Client(t, fmt.Sprintf("localhost:%d", port)))
	if _, err := admin.ListBrokers(kit.Context(t)); err != nil {
		t.Error(err)
	}
	out, err := script("kafka-server-start.sh", "-daemon", "server.properties", "--override", fmt.Sprint("node.id=", id+2),
		"--override", "log.dirs="+filepath.Join(dir, "other"))
	if err == nil || !strings.Contains(out, fmt.Sprintf("PLAINTEXT://localhost:%d is held by ", port)) ||
		runtime.GOOS == "linux" && !strings.Contains(out, "held by process ") {
		t.Errorf("the second start: %v\n%s", err, out)
	}
	if out, err := script("kafka-server-stop.sh", fmt.Sprintf("--node-id=%d", id+1)); err == nil || out != "No kafka server to stop\n" {
		t.Errorf("stop of nobody: %v\n%s", err, out)
	}
	if out, err := script("kafka-server-stop.sh", fmt.Sprintf("--node-id=%d", id)); err != nil ||
		!strings.HasPrefix(out, "Sending SIGTERM to process ") || !strings.Contains(out, file) {
		t.Errorf("stop: %v\n%s", err, out)
	}
	stopped = true
	own := filepath.Join(dir, "logs", fmt.Sprintf("kafkaServer-%d.out", id))
	kit.Eventually(t, func() error {
		if text, err := os.ReadFile(own); !json.Valid(text) || !bytes.Contains(text, []byte(`"message":"stopped`)) {
			return fmt.Errorf("the newest file has not only the last line (%v): %s", err, text)
		}
		return nil
	})
	if older := textOf(t, own+".1")(); !json.Valid([]byte(older)) {
		t.Errorf("the older file has not one line of JSON: %s", older)
	}
	// kafkaServer.out has the output of the last start, which was the one that failed.
	kit.AwaitText(t, textOf(t, filepath.Join(dir, "logs", "kafkaServer.out")), "is held by")
}

// textOf returns a function that reads a file, such as the log of a process in the background.
func textOf(t *testing.T, path string) func() string {
	return func() string {
		t.Helper()
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
}
