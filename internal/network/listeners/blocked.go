package listeners

import (
	"net"
	"slices"

	"gregor/internal/config"
	"gregor/internal/protocol/wire"
)

// blockable is a listener that closes every new connection while isBlocked says so.
type blockable struct {
	wire.DeadlineListener
	isBlocked func() bool
}

func (b *blockable) Accept() (net.Conn, error) {
	for {
		conn, err := b.Listener.Accept()
		if err != nil || !b.isBlocked() {
			return conn, err
		}
		_ = conn.Close()
	}
}

// isBlocked reports whether the port that was opened for l must refuse a client now.
func (s *Set) isBlocked(l config.Listener) bool {
	return s.o.Live.Blocked(l.Name) || s.mustClose(s.o.Live.Load(), l)
}

// BlocksBrokerListener reports whether an unusable setting or a lack of protection blocks a Kafka
// listener of the broker. It waits for no file, because each heartbeat asks.
func (s *Set) BlocksBrokerListener() bool {
	if len(s.Protection.latest()) > 0 {
		return true
	}
	ls, err := s.o.Live.Load().Listeners()
	blocked := s.o.Live.BlockedListeners()
	return err == nil && slices.ContainsFunc(ls.Broker, func(l config.Listener) bool {
		server := s.Security.Server(l)
		return slices.Contains(blocked, l.Name) || UsesTLS(l) && server != nil && server.RefusesAll()
	})
}

// mustClose reports whether the port of l would admit clients that v refuses. Each start opens the
// ports of the properties file, but a stored setting may have removed a listener, or added it again
// with another protocol. Only SASL follows that protocol without a new port.
//
// A port that asks for more than v stays open, because the file may be newer than the stored
// setting. The listeners between nodes are never closed.
func (s *Set) mustClose(v *config.Values, l config.Listener) bool {
	if s.Configured.IsBetweenNodes(l) {
		return false
	}
	wanted := v.ListenersNamed(l.Name)
	if len(wanted) == 0 {
		return true
	}
	switch wanted[0].Protocol {
	case "PLAINTEXT": // The operator may have dropped the login only for a private address.
		return UsesSASL(l) && !slices.ContainsFunc(wanted, func(w config.Listener) bool { return w.Addr() == l.Addr() })
	case "SSL":
		return l.Protocol != "SSL" // A port for SASL_SSL ignores the general ssl.client.auth.
	case "SASL_SSL":
		return !UsesTLS(l)
	}
	return false
}
