package listeners

import (
	"net"

	"gregor/internal/config"
	"gregor/internal/protocol/wire"
)

// blockable is a listener that closes every new connection while [config.Live.Blocked] says so.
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
