package server

import (
	"net"
	"testing"
	"time"

	"gregor/test/kit"

	"golang.org/x/sys/unix"
)

func TestLocalConnectionIsNotPaced(t *testing.T) {
	l := kit.MustGet(net.Listen("tcp", "127.0.0.1:0"))
	var err error
	_ = kit.MustGet(l.(*net.TCPListener).SyscallConn()).Control(func(fd uintptr) {
		err = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr")
	})
	if err != nil {
		_ = l.Close()
		kit.Missing(t, "the congestion control BBR (net.ipv4.tcp_allowed_congestion_control): %v", err)
	}
	ts := start(t, nil)
	go func() { _ = ts.Serve("PACED", l) }()
	ask(kit.Dial(t, l.Addr().String()))
	var name string
	_ = kit.MustGet(ts.accepted().net.(*net.TCPConn).SyscallConn()).Control(func(fd uintptr) {
		name, err = unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION)
	})
	if name != "reno" {
		t.Errorf("the congestion control is %q, want reno; error: %v", name, err)
	}
}

func TestOnlyThisMachineIsLocal(t *testing.T) {
	here := &net.TCPAddr{IP: net.ParseIP("192.0.2.1")}
	for _, c := range []struct {
		remote    string
		roundTrip time.Duration
		want      bool
	}{
		{"127.0.0.6", time.Millisecond, true},
		{"::1", time.Millisecond, true},
		{"192.0.2.1", time.Millisecond, true},
		{"192.0.2.2", 20 * time.Microsecond, true}, // another container
		{"192.0.2.2", 100 * time.Microsecond, false},
		{"192.0.2.2", 0, false},
	} {
		if got := isWithinMachine(here, &net.TCPAddr{IP: net.ParseIP(c.remote)}, c.roundTrip); got != c.want {
			t.Errorf("%s at %v is within the machine: %v, want %v", c.remote, c.roundTrip, got, c.want)
		}
	}
}
