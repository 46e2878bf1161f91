package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestZookeeperDaemon checks zookeeper-server-start.sh -daemon:
//   - The server is serving when the script returns.
//   - A second server with the same port or directory fails to start, and the error names the
//     process id of the first.
//   - zookeeper-server-stop stops the server with the given port.
func TestZookeeperDaemon(t *testing.T) {
	if kit.Apache() || runtime.GOOS == "windows" {
		t.Skip("bin/ is for our server, and needs a shell")
	}
	home, dir, port := newHome(t), t.TempDir(), kit.FreePort(t)
	write := func(name string, port int, data string) {
		text := fmt.Sprintf("clientPort=%d\nclientPortAddress=localhost\ndataDir=%s\n", port, filepath.Join(dir, data))
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("first.properties", port, "data")
	write("port.properties", port, "other")
	write("dir.properties", kit.FreePort(t), "data")
	script := func(name string, args ...string) (string, error) {
		cmd := exec.CommandContext(kit.Context(t), filepath.Join(home, "bin", name), args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	if out, err := script("zookeeper-server-start.sh", "-daemon", "first.properties"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	stopped := false
	defer func() {
		if !stopped {
			script("zookeeper-server-stop.sh", fmt.Sprintf("--port=%d", port))
		}
	}()
	shell := func(args ...string) string {
		t.Helper()
		out, err := script("zookeeper-shell.sh", append([]string{fmt.Sprintf("localhost:%d", port)}, args...)...)
		if err != nil {
			t.Errorf("%v: %v\n%s", args, err, out)
		}
		return out
	}
	shell("create", "/kept", "data")
	for _, c := range []struct{ file, want string }{
		{"port.properties", fmt.Sprintf("localhost:%d is held by ", port)},
		{"dir.properties", filepath.Join(dir, "data") + " is held by "},
	} {
		out, err := script("zookeeper-server-start.sh", c.file)
		if err == nil || !strings.Contains(out, c.want) ||
			runtime.GOOS == "linux" && !strings.Contains(out, "zookeeper-server-start first.properties") {
			t.Errorf("%s: %v\n%s", c.file, err, out)
		}
	}
	if out := shell("get", "/kept"); !strings.HasSuffix(out, "\ndata\n") {
		t.Errorf("the first is disturbed: %s", out)
	}
	if out, err := script("zookeeper-server-stop.sh", "--port=1"); err == nil || out != "No zookeeper server to stop\n" {
		t.Errorf("stop of nobody: %v\n%s", err, out)
	}
	if out, err := script("zookeeper-server-stop.sh", fmt.Sprintf("--port=%d", port)); err != nil ||
		!strings.HasPrefix(out, "Sending SIGTERM to process ") {
		t.Errorf("stop: %v\n%s", err, out)
	}
	stopped = true
	kit.AwaitText(t, textOf(t, filepath.Join(dir, "logs", "zookeeper.out")), "ZooKeeper server stopped")
}
