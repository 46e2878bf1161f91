package listeners

import (
	"net"

	"gregor/internal/config"
	"gregor/internal/protocol/wire"
)

// blockable is a port that closes all new connections while a security setting of its listener cannot be resolved.
type blockable struct {
	wire.DeadlineListener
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
