//go:build unix

package peer

import (
	"net"
	"syscall"
)

// direct writes to a socket without ever blocking.
type direct struct {
	raw  syscall.RawConn
	step func(fd uintptr) bool // the method value d.write, cached to avoid an allocation per call
	b    []byte
	n    int
}

// newDirect returns a non-blocking writer for c, or nil if c is not a plain socket.
func newDirect(c net.Conn) *direct {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	d := &direct{raw: raw}
	d.step = d.write
	return d
}

// try writes as much of b as the socket accepts at once. It ignores errors: the next write gets the
// same error.
func (d *direct) try(b []byte) (n int) {
	d.b, d.n = b, 0
	_ = d.raw.Write(d.step)
	d.b = nil
	return d.n
}

func (d *direct) write(fd uintptr) bool {
	for d.n < len(d.b) {
		n, err := syscall.Write(int(fd), d.b[d.n:])
		if err == nil {
			d.n += n
		} else if err != syscall.EINTR {
			break
		}
	}
	return true
}
