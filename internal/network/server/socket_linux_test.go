package server

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// accepted returns the server's side of its only connection.
func (ts *testServer) accepted() (only *Conn) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	for c := range ts.conns {
		only = c
	}
	return only
}

func socketOption(t *testing.T, c net.Conn, option int) (value int) {
	t.Helper()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) { value, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, option) })
	if err != nil {
		t.Fatal(err)
	}
	return value
}

// The kernel chooses the sizes of a socket's buffers, unless they are set. Linux doubles a size
// that is set.
func TestKernelSizesTheBuffersByDefault(t *testing.T) {
	for key, option := range map[string]int{"socket.send.buffer.bytes": unix.SO_SNDBUF, "socket.receive.buffer.bytes": unix.SO_RCVBUF} {
		for _, props := range []map[string]string{nil, {key: "102400"}} {
			ts := start(t, props)
			ask(ts.dial())
			size := socketOption(t, ts.accepted().net, option)
			if isFixed := size == 2*102400; isFixed != (props != nil) {
				t.Errorf("with the settings %v, the buffer of %s has %d bytes", props, key, size)
			}
		}
	}
}
