package zk

import (
	"encoding/binary"
	"net"
	"sync"
	"time"
)

// After a reconnect the library sets its watches again, and names the last transaction that it has seen: the server fires those that
// missed a later one. But the library reads answers while it prepares that request. One answer raises the number, and the missed changes
// are never reported. So answers are held back until the request is written.

// anchorPath is a znode that nobody creates. Each session watches it, so that the library always has a watch to set again.
const anchorPath = "/gregor-never-created"

const opSetWatches = 101

// rewatching is a connection of a session that has watches.
type rewatching struct {
	net.Conn
	read    int // bytes of the first frame
	head    [4]byte
	written chan struct{}
	open    func() // closes written
	over    <-chan struct{}
}

func newRewatching(c net.Conn, over <-chan struct{}) *rewatching {
	written := make(chan struct{})
	return &rewatching{Conn: c, written: written, open: sync.OnceFunc(func() { close(written) }), over: over}
}

// Read lets the first frame pass: the answer to the handshake. The library reads exactly one frame at a time.
func (r *rewatching) Read(p []byte) (int, error) {
	if r.read >= len(r.head)+int(binary.BigEndian.Uint32(r.head[:])) {
		select {
		case <-r.written:
		case <-r.over:
		}
		return r.Conn.Read(p)
	}
	n, err := r.Conn.Read(p)
	copy(r.head[min(r.read, len(r.head)):], p[:n])
	r.read += n
	return n, err
}

// Write gets one request: its length, its number, and its operation. The number of the handshake is 0.
func (r *rewatching) Write(p []byte) (int, error) {
	if len(p) >= 12 && binary.BigEndian.Uint32(p[4:]) != 0 && binary.BigEndian.Uint32(p[8:]) == opSetWatches {
		r.open()
	}
	return r.Conn.Write(p)
}

func (r *rewatching) Close() error {
	r.open()
	return r.Conn.Close()
}

// dial connects for the library.
func (s *session) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	c, err := s.dialer.Dial(network, address, timeout)
	if err != nil || !s.anchored.Load() {
		return c, err
	}
	return newRewatching(c, s.over), nil
}
