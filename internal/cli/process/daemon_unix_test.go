//go:build !windows

package process

import (
	"bytes"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/cli/tool"
)

// TestMain also acts as the daemon that the tests start. In that role it never becomes ready, like
// a node that waits for other nodes, and exits on SIGTERM.
func TestMain(m *testing.M) {
	if os.Getenv(readyEnv) == "" {
		os.Exit(m.Run())
	}
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM)
	select {
	case <-ended:
	case <-time.After(time.Minute):
	}
}

// With -daemon, the start command must return even if the server is not ready yet. The first node
// of a cluster becomes ready only after the operator has started the others.
func TestStartDaemonReturnsWhileTheServerWaitsForOthers(t *testing.T) {
	t.Setenv("LOG_DIR", t.TempDir())
	var errs bytes.Buffer
	if code := startDaemon(t.Context(), "server-start", LogName{"kafkaServer", "1"},
		nil, tool.IO{Err: &errs}, time.Millisecond); code != 0 {
		t.Fatal(code, errs.String())
	}
	var pid int
	_, after, _ := strings.Cut(errs.String(), "continues in the background as process ")
	if _, err := fmt.Sscanf(after, "%d; ", &pid); err != nil {
		t.Fatal(errs.String())
	}
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil {
		t.Errorf("process %d does not continue: %v", pid, err)
	}
}

func TestStartDaemonFailsWithoutALogDirectory(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LOG_DIR", filepath.Join(file, "logs"))
	var errs bytes.Buffer
	if code := StartDaemon(t.Context(), "server-start", LogName{"kafkaServer", "1"}, nil, tool.IO{Err: &errs}); code != 1 ||
		!strings.Contains(errs.String(), "set LOG_DIR to a directory") {
		t.Error(code, errs.String())
	}
}
