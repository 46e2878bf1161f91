package server

import (
	"net"
	"strings"

	"golang.org/x/sys/unix"
)

// stopLocalPacing replaces the congestion control BBR on a connection within this machine. BBR
// spaces the packets of a large send buffer with timers. Without a link that protects nothing, and
// it doubles the CPU time of a large response. Every process may choose Reno.
func stopLocalPacing(c *net.TCPConn) {
	raw, err := c.SyscallConn()
	if err != nil || !isWithinMachine(c.LocalAddr(), c.RemoteAddr()) {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		if name, _ := unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION); strings.HasPrefix(name, "bbr") {
			_ = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno")
		}
	})
}

func isWithinMachine(local, remote net.Addr) bool {
	here, _ := local.(*net.TCPAddr)
	there, _ := remote.(*net.TCPAddr)
	return here != nil && there != nil && (there.IP.IsLoopback() || there.IP.Equal(here.IP))
}
