package node

import (
	"context"
	"net"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Connect returns a client with the broker's own login, and a function that closes it. A negative
// id selects this broker.
func (n *Node) Connect(purpose string) (client func(broker int32) kmsg.Requestor, hangUp func()) {
	dialer := n.brokerDialer()
	// Only a listener without security has no Dial. Certificates and Kerberos need the advertised
	// name.
	if dialer.Dial == nil {
		dialer.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", n.localAddr(dialer.Listener, addr))
		}
	}
	links := dialer.Links(purpose, n.logs.Part("broker"))
	return func(id int32) kmsg.Requestor {
		if id < 0 {
			id = n.NodeID()
		}
		return links.To(id)
	}, links.Close
}

// localAddr replaces the advertised address of one of this broker's listeners with the address
// where it listens. A container often advertises a port that exists only outside.
func (n *Node) localAddr(listener, addr string) string {
	for _, b := range n.listeners.Broker() {
		bound, isTCP := b.Socket.Addr().(*net.TCPAddr)
		if b.Name != listener || !isTCP || addr != n.Addr(listener) {
			continue
		}
		if bound.IP.IsUnspecified() {
			return net.JoinHostPort("localhost", strconv.Itoa(bound.Port))
		}
		return bound.String()
	}
	return addr
}
