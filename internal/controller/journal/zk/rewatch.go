package zk

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// After a reconnect the library sets its watches again, and names the last zxid that it has seen: the server fires the watches that
// missed a later change. But the library reads answers while it prepares that request, without a lock. One answer raises the zxid, and
// the missed changes are never reported.
//
// So the library sees no zxid, and always names 0. Every watch on a znode that exists then fires after a reconnect, and its owner
// reads the znode again. Only the handshake needs the real zxid: a server that has fallen behind must refuse the session.

// A handshake and an answer both start with the length (4 bytes), a number (4 bytes) and a zxid.
const (
	lengthSize = 4
	zxidStart  = 8
	zxidEnd    = 16
)

// zxidHider is a connection that takes the zxids out of the answers, and puts the last one into the handshake.
type zxidHider struct {
	net.Conn
	last *atomic.Int64 // of the session

	handshakeWritten bool // the handshake is written
	accepted         bool // its answer has begun; it has no zxid

	header [zxidEnd]byte
	unread []byte // of header
	rest   int    // bytes of the current answer after the header
}

// Write gets one whole request.
func (h *zxidHider) Write(p []byte) (int, error) {
	if !h.handshakeWritten {
		h.handshakeWritten = true
		p = slices.Clone(p)
		binary.BigEndian.PutUint64(p[zxidStart:], uint64(h.last.Load()))
	}
	return h.Conn.Write(p)
}

func (h *zxidHider) Read(p []byte) (int, error) {
	if len(h.unread) == 0 && h.rest == 0 {
		if err := h.readHeader(); err != nil {
			return 0, err
		}
	}
	if len(h.unread) > 0 {
		n := copy(p, h.unread)
		h.unread = h.unread[n:]
		return n, nil
	}
	n, err := h.Conn.Read(p[:min(len(p), h.rest)])
	h.rest -= n
	return n, err
}

func (h *zxidHider) readHeader() error {
	if _, err := io.ReadFull(h.Conn, h.header[:]); err != nil {
		return err
	}
	length := int(int32(binary.BigEndian.Uint32(h.header[:])))
	if length < zxidEnd-lengthSize {
		return fmt.Errorf("an answer of %d bytes is too short for ZooKeeper; check the address in zookeeper.connect", length)
	}
	h.unread, h.rest = h.header[:], lengthSize+length-zxidEnd
	if !h.accepted {
		h.accepted = true
		return nil
	}
	xid := int32(binary.BigEndian.Uint32(h.header[lengthSize:])) // negative for pings and events
	if zxid := int64(binary.BigEndian.Uint64(h.header[zxidStart:])); xid >= 0 && zxid > 0 {
		h.last.Store(zxid)
	}
	clear(h.header[zxidStart:])
	return nil
}

// dial connects for the library.
func (s *session) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	c, err := s.dialer.Dial(network, address, timeout)
	if err != nil {
		return nil, err
	}
	return &zxidHider{Conn: c, last: &s.lastZxid}, nil
}
