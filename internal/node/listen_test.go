package node

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/network/listeners"
)

// TestSecondStartNamesTheRunningProcess starts a broker with the properties of a running one. The
// error says that port and directory are in use, by which process, and which settings another
// broker needs.
func TestSecondStartNamesTheRunningProcess(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows which process uses a port")
	}
	dir := t.TempDir()
	first := run(t, dir)
	_, err := start(t, dir, "listeners=PLAINTEXT://"+first.Addr(""))
	if !errors.Is(err, listeners.ErrPortInUse) {
		t.Fatalf("error: %v", err)
	}
	for _, want := range []string{
		first.Addr(""), dir, fmt.Sprintf("process %d (", os.Getpid()), "already running", "broker.id", "listeners", "log.dirs",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
