package peer

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"gregor/internal/protocol/wire"
)

// By default TCP resends lost data after 200 ms, then after twice that time, and so on. If a
// network was down for ten seconds, TCP may take another ten seconds to notice that it works again.
// That is too long for nodes that wait for each other. So a connection between nodes is closed soon
// after the other machine falls silent, and dialing is retried at short intervals.

const (
	// lostAfter is how long the other machine may leave data unacknowledged, or send nothing,
	// before the connection is closed. During a shorter outage TCP keeps resending, so data arrives
	// at most 1.6 seconds after the network works again.
	//
	// A busy or paused process is normally not affected, because its kernel still acknowledges
	// data. It loses the connection only if its receive buffer stays full for this long.
	lostAfter = 4 * time.Second
	// probeAfter is how long a connection is silent before a keep-alive probe is sent.
	probeAfter = time.Second
	// redialAfter is how long an attempt to connect may take before another one is started in
	// parallel: its first packet may be lost.
	redialAfter = time.Second
)

// NoticeLoss configures TCP to close a connection between nodes soon after the other machine
// becomes unreachable. A side that is sending notices the missing acknowledgements, and a side that
// only waits uses keepalive probes. Both sides must call NoticeLoss. It does nothing if c is not a
// TCP connection.
func NoticeLoss(c net.Conn) {
	tc := wire.TCP(c)
	if tc == nil {
		return
	}
	probes := int(lostAfter/probeAfter) - 1
	_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: probeAfter, Interval: probeAfter, Count: probes})
	limitUnacknowledged(tc, lostAfter)
}

// DialTCP is the Dialer for connections between nodes. It starts another attempt each second, and
// returns the result of the first attempt that finishes.
func DialTCP(ctx context.Context, addr string) (net.Conn, error) {
	return dialAgain(ctx, addr, func(ctx context.Context, addr string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "tcp", addr)
	})
}

func dialAgain(ctx context.Context, addr string, dial Dialer) (net.Conn, error) {
	var wg sync.WaitGroup
	all, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		wg.Wait()
	}()
	type attempt struct {
		c   net.Conn
		err error
	}
	attempts := make(chan attempt)
	begin := func() {
		c, err := dial(all, addr)
		select {
		case attempts <- attempt{c, err}:
		case <-all.Done():
			if c != nil {
				_ = c.Close()
			}
		}
	}
	again := time.NewTicker(redialAfter)
	defer again.Stop()
	wg.Go(begin)
	for {
		select {
		case a := <-attempts:
			if a.err == nil {
				NoticeLoss(a.c)
			}
			return a.c, a.err
		case <-again.C:
			wg.Go(begin)
		case <-ctx.Done():
			return nil, fmt.Errorf("no answer: %w", ctx.Err())
		}
	}
}
