package listeners

import (
	"net"
	"time"

	"gregor/internal/config"
)

// blockable is a port that closes all new connections while a security setting of its listener cannot be resolved.
type blockable struct {
	net.Listener
	name string
	live *config.Live
}

func (b *blockable) Accept() (net.Conn, error) {
	for {
		conn, err := b.Listener.Accept()
		if err != nil || !b.live.Blocked(b.name) {
			return conn, err
		}
		_ = conn.Close()
	}
}

// SetDeadline sets the deadline of the underlying listener, which interrupts Accept without closing
// the port.
func (b *blockable) SetDeadline(t time.Time) error {
	if d, ok := b.Listener.(interface{ SetDeadline(time.Time) error }); ok {
		return d.SetDeadline(t)
	}
	return nil
}
