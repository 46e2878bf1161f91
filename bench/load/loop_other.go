//go:build !linux

package load

import (
	"context"
	"time"
)

// loop is a stub. The load generator runs only on Linux.
type loop struct {
	start        time.Time
	measure, end int64
	producers    []*producer
	every        int64
	spin         bool
	undelivered  func() int
	open         int  // the number of connections with a fixed amount of work left
	counted      bool // some connections have a fixed amount of work
}

func newLoop(schedule) (*loop, error) { return nil, ErrOtherSystem }

func (l *loop) add(context.Context, Dialer, string, role) (*stream, error) {
	return nil, ErrOtherSystem
}
func (l *loop) run(context.Context) error { return ErrOtherSystem }
func (l *loop) begin()                    {}
func (l *loop) now() int64                { return 0 }
func (l *loop) close()                    {}

func (s *stream) push() error { return ErrOtherSystem }

type sendFile struct{}

func newSendFile([]byte) (*sendFile, error) { return nil, ErrOtherSystem }
func (s *sendFile) close() error            { return nil }
