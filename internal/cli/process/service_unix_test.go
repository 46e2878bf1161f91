//go:build unix

package process

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/logging"
)

// listenAsSystemd listens on NOTIFY_SOCKET, as systemd does. The returned function waits for the
// next sd_notify message.
func listenAsSystemd(t *testing.T) (next func() string) {
	dir, err := os.MkdirTemp("", "sd") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	path := filepath.Join(dir, "notify")
	socket, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	return func() string {
		t.Helper()
		message := make([]byte, 1024)
		_ = socket.SetReadDeadline(time.Now().Add(20 * time.Second))
		n, _, err := socket.ReadFrom(message)
		if err != nil {
			t.Fatal("no report:", err)
		}
		return string(message[:n])
	}
}

// slowContext delays its AfterFunc callback until the test runs it. This widens a gap that real
// contexts have too, between closing Done and running the callbacks.
type slowContext struct {
	context.Context
	waiting func()
}

// Value keeps package context from finding the embedded context and registering children with it
// directly. The package then uses the AfterFunc method below.
func (c *slowContext) Value(any) any { return nil }

func (c *slowContext) AfterFunc(f func()) (stop func() bool) {
	c.waiting = f
	return func() bool { return false }
}

func TestStopIsReportedIfTheServerIsFaster(t *testing.T) {
	next := listenAsSystemd(t)
	inner, stop := context.WithCancel(t.Context())
	ctx := &slowContext{Context: inner}
	s := StartService(ctx, func() {})
	next()
	stop()
	time.AfterFunc(20*time.Millisecond, ctx.waiting)
	s.Close()
	if got := next(); !strings.HasPrefix(got, "STOPPING=1\n") {
		t.Errorf("got %q, want the report of a stop", got)
	}
}

func TestWarningIsTheStatusDuringTheStart(t *testing.T) {
	for _, newLogs := range []func(io.Writer, slog.Level) *logging.Logs{logging.New, logging.NewJSON} {
		next := listenAsSystemd(t)
		s := StartService(t.Context(), func() {})
		next()
		log := newLogs(s.Log(io.Discard), slog.LevelInfo).Part("node")
		log.Info("loading logs")
		log.Warn("waiting for the controller")
		if got := next(); !strings.HasPrefix(got, "STATUS=starting: ") || !strings.Contains(got, "waiting for the controller") {
			t.Errorf("got %q, want the warning as the status", got)
		}
		s.Close()
	}
}
