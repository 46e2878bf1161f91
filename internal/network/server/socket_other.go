//go:build !unix

package server

import (
	"io"
	"net"
	"syscall"
)

func frameSource(c net.Conn) io.Reader { return c }

type rawReader struct{}

func socketOf(io.Reader) *rawReader { return nil }

func (*rawReader) bytesRead() int64 { return 0 }

func (*rawReader) setWaiting(bool) {}

const canWriteRaw = false

type rawWriter struct{}

func (*rawWriter) writeRaw(syscall.RawConn, []byte) (int, error) {
	panic("server: raw writes are not supported on this system")
}
