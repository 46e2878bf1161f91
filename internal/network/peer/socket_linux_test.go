package peer_test

import (
	"net"
	"testing"
	"time"

	"gregor/internal/network/peer"

	"golang.org/x/sys/unix"
)

// DialTCP must set the socket options that detect a dead peer. Their effect is tested in
// test/failures/faults.
func TestConnectionsNoticeLoss(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c, err := peer.DialTCP(t.Context(), l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	option := func(name int) (v int) {
		t.Helper()
		_ = raw.Control(func(fd uintptr) { v, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, name) })
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	unacknowledged := time.Duration(option(unix.TCP_USER_TIMEOUT)) * time.Millisecond
	silent := time.Duration(option(unix.TCP_KEEPIDLE)+option(unix.TCP_KEEPINTVL)*option(unix.TCP_KEEPCNT)) * time.Second
	for what, d := range map[string]time.Duration{"unacknowledged": unacknowledged, "silent": silent} {
		if d <= 0 || d > 5*time.Second {
			t.Errorf("a connection may be %s for %v", what, d)
		}
	}
}
