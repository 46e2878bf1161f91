//go:build unix

package broker

import (
	"net"
	"sync/atomic"
	"syscall"
	"testing"
)

// A killed process resets the connection that reaches it while its listener closes. The controller
// must probe again, and not wait until the session expires.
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
