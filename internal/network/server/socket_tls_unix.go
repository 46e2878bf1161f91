//go:build unix

package server

import (
	"io"

	"gregor/internal/protocol/wire"
)

// tlsReader makes a [wire.PooledReader] of a TLS connection, whose own Read returns only one record of at most 16 KB.
type tlsReader struct {
	io.Reader
	socket *rawReader
	first  [1]byte
}

// ReadPooled waits for one record, and adds those that have arrived.
func (r *tlsReader) ReadPooled(pool wire.Buffers) ([]byte, int, error) {
	n, err := r.Read(r.first[:])
	if n == 0 {
		return nil, 0, err
	}
	buf := pool.Take()
	buf[0], r.socket.noWait = r.first[0], true
	for err == nil && n < len(buf) {
		var more int
		more, err = r.Read(buf[n:])
		n += more
	}
	r.socket.noWait = false
	return buf, n, nil // the next read returns a real error again
}
