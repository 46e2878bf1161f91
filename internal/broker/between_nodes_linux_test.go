package broker

import (
	"net"
	"testing"

	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"
)

// The broker must set TCP_USER_TIMEOUT on connections from other nodes. A node that waits for a
// response sends nothing, so it cannot notice a dead connection itself. Client connections get no
// such timeout, because it would disconnect clients that only read slowly.
func TestBrokerNoticesLostNodes(t *testing.T) {
	tb := startBroker(t, nil)
	limit := func(c net.Conn) (ms int) {
		t.Helper()
		raw, err := c.(*net.TCPConn).SyscallConn()
		if err == nil {
			_ = raw.Control(func(fd uintptr) { ms, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) })
		}
		if err != nil {
			t.Fatal(err)
		}
		return ms
	}
	connections := tb.connections(kmsg.ApiVersions)
	tb.alive()
	if ms := limit((<-connections).NetConn()); ms != 0 {
		t.Errorf("a client's connection is limited to %d ms", ms)
	}
	node, err := peer.Dial(t.Context(), peer.Options{Addr: tb.addr, ClientID: "broker-2-fetcher"})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	if limit((<-connections).NetConn()) == 0 {
		t.Error("a node's connection is not limited")
	}
}
