package process

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/cli/tool"
)

// Service is this process while it runs a server. It reports to whoever started it: a command with -daemon, or systemd (sd_notify).
type Service struct {
	socket   string // of systemd; "" without it
	starting atomic.Bool
	stopping chan struct{}   // closed when the stop was reported
	asked    <-chan struct{} // closed when the server is asked to stop
	unwatch  func() bool
	restore  func()
}

// StartService prepares the process for a server that runs until ctx ends. tune sets up the garbage collector and the like.
func StartService(ctx context.Context, tune func()) *Service {
	tune()
	s := &Service{socket: os.Getenv("NOTIFY_SOCKET"), stopping: make(chan struct{}), asked: ctx.Done()}
	s.restore = tool.SurvivePipe() // the reader of the log may end first
	s.starting.Store(true)
	s.notify("STATUS=starting")
	s.unwatch = context.AfterFunc(ctx, func() {
		s.starting.Store(false)
		s.notify("STOPPING=1\nSTATUS=stopping")
		close(s.stopping)
	})
	return s
}

// Log returns the writer for the server's log. During the start the last warning is the status, so systemctl shows what a node waits for.
func (s *Service) Log(w io.Writer) io.Writer { return statusWriter{w, s} }

// Ready reports that the server serves.
func (s *Service) Ready() {
	tellReady()
	if s.starting.Swap(false) {
		s.notify("READY=1\nSTATUS=running")
	}
}

// Close is called when the server has stopped.
func (s *Service) Close() {
	// A server may see the end of its context and stop before the report has begun. Then that must not be called off.
	select {
	case <-s.asked:
		<-s.stopping
	default:
		if !s.unwatch() {
			<-s.stopping
		}
	}
	s.restore()
}

// notify ignores errors: a server runs on if its supervisor is gone.
func (s *Service) notify(message string) {
	if s.socket == "" {
		return
	}
	c, err := net.Dial("unixgram", s.socket)
	if err != nil {
		return
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	_, _ = io.WriteString(c, message)
}

type statusWriter struct {
	out     io.Writer
	service *Service
}

func (w statusWriter) Write(line []byte) (int, error) {
	if w.service.starting.Load() {
		if warning, ok := logging.WarningIn(line); ok {
			warning, _, _ = bytes.Cut(warning, []byte("\n"))
			w.service.notify("STATUS=starting: " + string(warning))
		}
	}
	return w.out.Write(line)
}
