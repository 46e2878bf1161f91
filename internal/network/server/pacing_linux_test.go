package server

import (
	"net"
	"testing"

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
		t.Skip("this process may not use BBR:", err)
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
	for remote, want := range map[string]bool{"127.0.0.6": true, "::1": true, "192.0.2.1": true, "192.0.2.2": false} {
		if got := isWithinMachine(here, &net.TCPAddr{IP: net.ParseIP(remote)}); got != want {
			t.Errorf("%s is within the machine: %v, want %v", remote, got, want)
		}
	}
}
