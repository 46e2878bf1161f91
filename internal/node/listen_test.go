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

// A broker starts with the properties of one that is already running. The error must name the port,
// the directory and the process that uses them. It must also name the settings to change for a
// second broker.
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
