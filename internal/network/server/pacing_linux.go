package server

import (
	"net"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// stopLocalPacing replaces the congestion control BBR on a connection within this machine. BBR
// spaces the packets of a large send buffer with timers. Without a link that protects nothing, and
// it doubles the CPU time of a large response. Every process may choose Reno.
func stopLocalPacing(c *net.TCPConn) {
	raw, err := c.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		if name, _ := unix.GetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION); !strings.HasPrefix(name, "bbr") {
			return
		}
		if isWithinMachine(c.LocalAddr(), c.RemoteAddr(), shortestRoundTrip(int(fd))) {
			_ = unix.SetsockoptString(int(fd), unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno")
		}
	})
}

// shortestRoundTrip returns what the kernel has measured so far, or 0 if it has measured nothing.
func shortestRoundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Min_rtt) * time.Microsecond
}

// leastWiredRoundTrip is about the shortest round trip through network cards and a switch.
const leastWiredRoundTrip = 50 * time.Microsecond

// isWithinMachine reports whether both ends of a connection are on this machine. Only the round
// trip shows that for another container, because that has its own address.
func isWithinMachine(local, remote net.Addr, roundTrip time.Duration) bool {
	if roundTrip > 0 && roundTrip < leastWiredRoundTrip {
		return true
	}
	here, _ := local.(*net.TCPAddr)
	there, _ := remote.(*net.TCPAddr)
	return here != nil && there != nil && (there.IP.IsLoopback() || there.IP.Equal(here.IP))
}
