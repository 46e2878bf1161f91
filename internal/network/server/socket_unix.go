//go:build unix

package server

import (
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"

	"gregor/internal/protocol/wire"
)

// frameSource returns the reader for a connection's frames. Where possible it reads the raw socket,
// so that no buffer is held while waiting for data.
func frameSource(c net.Conn) io.Reader {
	if secure, ok := c.(tlsConn); ok {
		if socket, ok := frameSource(secure.NetConn()).(*rawReader); ok {
			secure.ReadFromSocket(socket)
			return &tlsReader{Reader: c, socket: socket}
		}
	}
	sc, ok := c.(syscall.Conn)
	if !ok {
		return c
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return c
	}
	r := &rawReader{raw: raw}
	r.step = r.read
	if raw.Control(func(fd uintptr) { r.fd = fd }) != nil {
		return c
	}
	return r
}

// socketOf returns the raw socket beneath a connection's reader, which may be a TLS reader. It
// returns nil if the reader does not use a raw socket.
func socketOf(source io.Reader) *rawReader {
	if secure, ok := source.(*tlsReader); ok {
		return secure.socket
	}
	socket, _ := source.(*rawReader)
	return socket
}

// rawReader reads a socket. It implements [wire.PooledReader]: it takes a buffer only when there is
// data to read.
type rawReader struct {
	raw syscall.RawConn
	fd  uintptr // valid until the connection is closed
	// step caches the method value r.read, to avoid an allocation per call.
	step func(fd uintptr) bool

	buf []byte
	n   int
	err error
	// pool supplies buf during ReadPooled. It is nil during Read, which uses the caller's buffer.
	pool wire.Buffers

	// noWait makes Read fail with a timeout instead of blocking. A TLS connection remains usable
	// after such an error.
	noWait  bool
	emptied bool // the last Read emptied the socket's buffer

	total atomic.Int64
}

// bytesRead returns how much has been read so far. Any goroutine may call it.
func (r *rawReader) bytesRead() int64 { return r.total.Load() }

// setWaiting sets whether a read of an empty socket blocks, or fails with a timeout.
func (r *rawReader) setWaiting(wait bool) {
	r.noWait = !wait
	r.emptied = false
}

func (r *rawReader) Read(p []byte) (int, error) {
	if r.noWait && r.emptied {
		return 0, os.ErrDeadlineExceeded
	}
	r.pool, r.buf = nil, p
	err := r.once()
	r.buf, r.emptied = nil, r.n < len(p)
	return r.n, err
}

func (r *rawReader) ReadPooled(pool wire.Buffers) ([]byte, int, error) {
	r.pool = pool
	err := r.once()
	buf := r.buf
	r.buf = nil
	return buf, r.n, err
}

func (r *rawReader) once() error {
	r.n, r.err = 0, nil
	if err := r.raw.Read(r.step); err != nil {
		return err
	}
	return r.err
}

// read performs one non-blocking read, and returns false if there is no data yet. It must be called
// before every wait for the socket, because Go's poller is edge-triggered. An EOF that arrived
// together with the last bytes would cause no further event.
func (r *rawReader) read(fd uintptr) bool {
	if r.pool != nil {
		r.buf = r.pool.Take()
	}
	n, err := readSocket(fd, r.buf)
	for err == syscall.EINTR {
		n, err = readSocket(fd, r.buf)
	}
	switch {
	case n > 0:
		r.n = n
		r.total.Add(int64(n))
		return true
	case err == nil && len(r.buf) > 0:
		r.err = io.EOF
	case err == syscall.EAGAIN && r.noWait:
		r.err = os.ErrDeadlineExceeded
	case err != nil && err != syscall.EAGAIN:
		r.err = os.NewSyscallError("read", err)
	}
	if r.pool != nil {
		r.pool.Return(r.buf)
		r.buf = nil
	}
	return err != syscall.EAGAIN || r.noWait
}

// rawWriter holds the state of writeRaw, to avoid allocations per call.
type rawWriter struct {
	step func(fd uintptr) bool
	rest []byte
	err  error
}

const canWriteRaw = true

// writeRaw writes all of b.
func (w *rawWriter) writeRaw(raw syscall.RawConn, b []byte) (int, error) {
	if w.step == nil {
		w.step = w.write
	}
	w.rest, w.err = b, nil
	err := raw.Write(w.step)
	if err == nil {
		err = w.err
	}
	n := len(b) - len(w.rest)
	w.rest = nil
	return n, err
}

func (w *rawWriter) write(fd uintptr) bool {
	for len(w.rest) > 0 {
		n, err := writeSocket(fd, w.rest)
		switch err {
		case nil:
			w.rest = w.rest[n:]
		case syscall.EINTR:
		case syscall.EAGAIN:
			return false
		default:
			w.err = os.NewSyscallError("write", err)
			return true
		}
	}
	return true
}
