package broker

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/neterr"
	"gregor/internal/metadata"
	"gregor/internal/network/peer"
	"gregor/internal/network/server"
)

// probeDelays are the pauses between attempts to connect to a broker whose connection was lost. A
// process that is killed loses its connections a little earlier than its listeners, so one
// successful attempt does not prove that it is alive.
var probeDelays = []time.Duration{
	0, 20 * time.Millisecond, 50 * time.Millisecond, 100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond,
}

const (
	probeTimeout = time.Second
	maxProbes    = 64 // the limit of concurrent probes
)

// brokerWatch lets the active controller fence a dead broker before the broker's session expires.
// When the connection that carries a broker's heartbeats is lost, brokerWatch dials the broker.
// Only a refused connection proves that the process has ended. If the host does not answer, or the
// process is paused, the normal session timeout applies.
type brokerWatch struct {
	self        int32 // this node's id, which is never probed
	server      *server.Server
	image       func() *metadata.Image
	active      func() bool
	lost        func(broker int32, epoch int64)
	dial        peer.Dialer
	interBroker string
	log         *slog.Logger

	mu          sync.Mutex
	connections map[int32]*server.Conn // the connection on which each broker sent its last request
}

// noteConnection stores the connection on which a broker registers or sends heartbeats.
func (w *brokerWatch) noteConnection(c *server.Conn, broker int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.connections[broker] == c || c.Context().Err() != nil || !w.active() {
		return
	}
	w.connections[broker] = c
	context.AfterFunc(c.Context(), func() { w.connectionLost(c, broker) })
}

// hasOtherProcess reports whether another running process uses the broker id. It assumes so if the
// id was last used on a connection other than c, and that connection is still open. A restarted
// broker is not mistaken for a duplicate, because the old process's connections close before the
// new process can start.
func (w *brokerWatch) hasOtherProcess(c *server.Conn, broker int32) bool {
	if broker == w.self {
		// The broker in this process registers without a network connection. So a registration that
		// arrives on c comes from a second process with the same id.
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	latest := w.connections[broker]
	return latest != nil && latest != c && latest.Context().Err() == nil
}

// connectionLost checks whether a broker is still alive after its connection c was lost. It does
// nothing if the broker already has a newer connection.
func (w *brokerWatch) connectionLost(c *server.Conn, broker int32) {
	w.mu.Lock()
	isLatest := w.connections[broker] == c
	if isLatest {
		delete(w.connections, broker)
	}
	w.mu.Unlock()
	if !isLatest || !w.active() || w.server.IsClosing() {
		return
	}
	if b := w.image().Broker(broker); b != nil {
		w.server.Start(func() { w.probe(b) })
	}
}

// probeAll probes all brokers that are not fenced.
func (w *brokerWatch) probeAll(image *metadata.Image) {
	slots := make(chan struct{}, maxProbes)
	w.server.Start(func() {
		var probes sync.WaitGroup
		defer probes.Wait()
		for b := range image.Brokers() {
			if b.Fenced || b.ID == w.self {
				continue
			}
			slots <- struct{}{}
			probes.Go(func() {
				w.probe(b)
				<-slots
			})
		}
	})
}

// probe tries to connect to a broker. If the connection is refused, it notifies the controller that
// the broker's process has ended.
func (w *brokerWatch) probe(b *metadata.Broker) {
	e, ok := b.Endpoint(w.interBroker)
	if !ok {
		if len(b.Endpoints) == 0 {
			return
		}
		e = b.Endpoints[0]
	}
	addr := e.Addr()
	for _, delay := range probeDelays {
		if !clock.Sleep(w.server.Context(), delay) {
			return
		}
		if !w.active() || w.isConnected(b.ID) || w.server.IsClosing() {
			return
		}
		if now := w.image().Broker(b.ID); now == nil || now.Fenced || now.Epoch != b.Epoch {
			return
		}
		switch err := w.dialBroker(addr); {
		case neterr.IsRefused(err):
			w.log.Warn("broker process has ended, fencing the broker: its connection was lost and its address refuses connections",
				"broker", b.ID, "address", addr)
			w.lost(b.ID, b.Epoch)
			return
		case neterr.IsReset(err):
			// The host accepted the connection and then reset it. The broker's process is probably
			// exiting, but only a refused connection proves that it is gone. Try again.
		case err != nil:
			w.log.Info("broker unreachable: it will be fenced unless it sends a heartbeat before its session expires",
				"broker", b.ID, "address", addr, "error", err.Error())
			return
		}
	}
}

func (w *brokerWatch) isConnected(broker int32) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.connections[broker] != nil
}

func (w *brokerWatch) dialBroker(addr string) error {
	ctx, cancel := clock.WithSilenceLimit(w.server.Context(), probeTimeout)
	defer cancel()
	dial := w.dial
	if dial == nil {
		dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	c, err := dial(ctx, addr)
	if err == nil {
		_ = c.Close()
	}
	return err
}
