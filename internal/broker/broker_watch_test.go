//go:build unix

package broker

import (
	"net"
	"sync/atomic"
	"syscall"
	"testing"
)

// The controller dials a broker to see whether it has died. If the process is just exiting, the
// connection may be reset instead of refused. The controller must then dial again, and not wait for
// the broker's session to expire.
func TestProbeIsRepeatedAfterReset(t *testing.T) {
	h := startController(t)
	h.register(1)
	var probes atomic.Int32
	h.dialed = func(string) error {
		if probes.Add(1) == 1 {
			return &net.OpError{Op: "dial", Err: syscall.ECONNRESET}
		}
		return &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	h.l.ProbeBrokers(h.image)
	h.ctl.mustLose(t, 1)
	if got := probes.Load(); got != 2 {
		t.Errorf("the broker was fenced after %d probes, want 2: only a refused connection is proof", got)
	}
}
