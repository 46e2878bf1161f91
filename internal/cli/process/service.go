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
	"gregor/internal/base/memory"
	"gregor/internal/cli/tool"
)

// Service reports the state of this server process to its supervisor: a parent that was run with
// -daemon, or systemd (sd_notify).
type Service struct {
	socket   string // systemd's NOTIFY_SOCKET, or ""
	starting atomic.Bool
	stopping chan struct{}   // closed after STOPPING=1 was sent
	asked    <-chan struct{} // closed when the server is asked to stop
	unwatch  func() bool
	restore  func()
	memory   memory.Limit
}

// StartService prepares the process for a server that runs until ctx ends. tune sets up the garbage
// collector and the like.
func StartService(ctx context.Context, tune func()) *Service {
	limit := limitHeap()
	tune()
	s := &Service{socket: os.Getenv("NOTIFY_SOCKET"), stopping: make(chan struct{}), asked: ctx.Done(), memory: limit}
	s.restore = tool.SurvivePipe() // Keep running if the process that reads the log exits.
	s.starting.Store(true)
	s.notify("STATUS=starting")
	s.unwatch = context.AfterFunc(ctx, func() {
		s.starting.Store(false)
		s.notify("STOPPING=1\nSTATUS=stopping")
		close(s.stopping)
	})
	return s
}

// Log wraps the writer of the server's log. During startup it also sends each warning to systemd as
// the status, so that systemctl shows what the node is waiting for.
func (s *Service) Log(w io.Writer) io.Writer { return statusWriter{w, s} }

// Ready notifies the supervisor that the server accepts requests.
func (s *Service) Ready() {
	notifyParent()
	if s.starting.Swap(false) {
		s.notify("READY=1\nSTATUS=running")
	}
}

// Close undoes StartService. Call it after the server has stopped.
func (s *Service) Close() {
	// If a stop was requested, wait until STOPPING=1 has been sent to systemd. A context.AfterFunc
	// sends it, and s.unwatch would cancel that function if it had not started yet.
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

// notify sends a message to systemd. It ignores errors, because the server should keep running
// without its supervisor.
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
