package transport

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
)

// This file works around a race in the ZooKeeper client library. After a reconnect, the library
// registers its watches again, and sends the last zxid that it has seen. The server then fires the
// watches of all znodes that changed after that zxid. But the library already reads responses from
// the new connection while it prepares this request. If one of them raises the zxid first, changes
// made during the disconnection are never reported.
//
// The workaround is to hide all zxids from the library, so that it always sends 0. Every watch on
// an existing znode then fires after a reconnect, and the watcher reads the znode again. Only the
// handshake needs the real zxid, because a server that has fallen behind must refuse the session.

// ZooKeeper's connect request and its ordinary responses have the zxid at the same position: after
// a 4-byte length and one 4-byte field.
const (
	lengthSize = 4
	zxidStart  = 8
	zxidEnd    = 16
)

// zxidHider is a connection that hides the zxids in ZooKeeper's responses from the client library.
// As a result, the watches on existing znodes all fire after a reconnect, and no change is missed.
// The handshake still needs the session's newest zxid, so zxidHider fills it in.
type zxidHider struct {
	net.Conn
	// last is the newest zxid of the session. All connections of the session share it.
	last *atomic.Int64

	handshakeWritten bool
	// accepted is true once the header of the handshake response, which has no zxid, has been read.
	accepted bool

	header [zxidEnd]byte
	// unread is the part of header that Read has not returned yet.
	unread []byte
	// rest is the number of unread bytes in the body of the current response.
	rest int
}

// Write sends p, which must be one whole request. The first request on a connection is the
// handshake, which must contain the newest zxid that the session has seen. Write fills in that
// zxid, because h hides the real zxids from the client library.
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
