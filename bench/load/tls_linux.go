package load

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// DialTLS returns a Dialer whose connections speak TLS. The loop itself encrypts and decrypts.
func DialTLS(config *tls.Config) Dialer {
	return func(ctx context.Context, addr string) (Descriptor, error) {
		tcp, err := DialTCP(ctx, addr)
		if err != nil {
			return nil, err
		}
		s := &tlsSocket{Descriptor: tcp, in: tcp, out: tcp}
		s.plain = tls.Client(s, config)
		if err := s.plain.HandshakeContext(ctx); err != nil {
			tcp.Close()
			return nil, err
		}
		return s, nil
	}
}

// carried is the approximate maximum number of bytes per read or write system call. With one call
// per TLS record, the client would use more CPU than the broker that it measures.
const carried = 250 << 10

// tlsSocket is the connection below TLS.
type tlsSocket struct {
	Descriptor
	plain  *tls.Conn
	in     io.Reader
	out    io.Writer
	unsent bytes.Buffer // encrypted bytes that wait to be written
}

func (t *tlsSocket) Read(b []byte) (int, error)  { return t.in.Read(b) }
func (t *tlsSocket) Write(b []byte) (int, error) { return t.out.Write(b) }

// moveTo switches the socket to a file descriptor that the event loop polls. From then on, reads
// and writes do not block.
func (t *tlsSocket) moveTo(fd int) {
	t.in, t.out = bufio.NewReaderSize(arrived(fd), carried), &t.unsent
}

// arrived is a non-blocking io.Reader for a file descriptor. It returns EAGAIN if no data is
// available. crypto/tls treats that error as temporary, so the connection stays usable.
type arrived int

func (fd arrived) Read(b []byte) (int, error) {
	switch n, errno := recv(int(fd), b, unix.MSG_DONTWAIT); {
	case errno != 0:
		return 0, errno
	case n == 0:
		return 0, io.ErrUnexpectedEOF
	default:
		return n, nil
	}
}

// drainTLS is like drain, but for a stream with TLS.
func (l *loop) drainTLS(s *stream) error {
	for {
		n, err := s.tls.plain.Read(l.buf)
		if err := s.feed(l, l.buf[:n]); err != nil {
			return err
		}
		if errors.Is(err, unix.EAGAIN) {
			return s.pushTLS()
		}
		if err != nil {
			return err
		}
	}
}

// pushTLS is like push, but for a stream with TLS.
func (s *stream) pushTLS() error {
	for unsent := &s.tls.unsent; s.left > 0 || unsent.Len() > 0; {
		if unsent.Len() == 0 {
			n, err := s.tls.plain.Write(s.block.bytes[s.at:min(s.at+s.left, s.at+carried, len(s.block.bytes))])
			if err != nil {
				return err
			}
			s.sent(n)
		}
		n, errno := send(s.fd, unsent.Bytes())
		if errno == unix.EAGAIN {
			return nil // the event loop retries when the socket is writable
		}
		if errno != 0 {
			return os.NewSyscallError("send", errno)
		}
		unsent.Next(n)
	}
	return nil
}
