//go:build unix

package server

import (
	"io"

	"gregor/internal/protocol/wire"
)

// tlsReader adapts a TLS connection to [wire.PooledReader]. It combines several reads, because each
// Read of crypto/tls returns only one record of at most 16 KB.
type tlsReader struct {
	io.Reader
	socket *rawReader
	first  [1]byte
}

// ReadPooled waits for one TLS record, and then also reads all further records that have already
// arrived.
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
	// Ignore err. Usually it only means that no more bytes have arrived yet. If it is a real error,
	// the next read returns it again.
	return buf, n, nil
}
