package load

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// DialTLS returns a Dialer whose connections speak TLS. The loop has one end of a pair of sockets in this process, and two goroutines carry
// the bytes between the other end and the broker.
func DialTLS(config *tls.Config) Dialer {
	return func(ctx context.Context, addr string) (Descriptor, error) {
		tcp, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		loop, inside, err := socketPair()
		if err != nil {
			tcp.Close()
			return nil, err
		}
		decrypted := bufio.NewWriterSize(inside, carried)
		outside := tls.Client(&readAhead{tcp, bufio.NewReaderSize(tcp, carried), decrypted}, config)
		end := func() {
			outside.Close()
			inside.Close()
		}
		if err := outside.HandshakeContext(ctx); err != nil {
			end()
			loop.Close()
			return nil, err
		}
		go func() {
			defer end()
			_, _ = io.CopyBuffer(onlyWriter{outside}, onlyReader{inside}, make([]byte, carried))
		}()
		go func() {
			defer end()
			_, _ = io.Copy(onlyWriter{decrypted}, onlyReader{outside})
			_ = decrypted.Flush()
		}()
		return loop, nil
	}
}

// carried is the most that one system call moves.
const carried = 128 << 10

// readAhead reads many TLS records with one system call, and passes their content on with another. With two calls for each record
// the client would need more processor time than the broker that it measures.
type readAhead struct {
	net.Conn
	in        *bufio.Reader
	decrypted *bufio.Writer
}

func (r *readAhead) Read(b []byte) (int, error) {
	if r.in.Buffered() == 0 { // the next read may wait
		if err := r.decrypted.Flush(); err != nil {
			return 0, err
		}
	}
	return r.in.Read(b)
}

// onlyReader and onlyWriter keep io.CopyBuffer from using other methods, and with them its own buffers.
type (
	onlyReader struct{ io.Reader }
	onlyWriter struct{ io.Writer }
)

func socketPair() (a, b Descriptor, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	var ends [2]Descriptor
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "pair")
		c, errConn := net.FileConn(f)
		f.Close()
		if errConn != nil {
			err = errConn
			continue
		}
		ends[i] = c.(*net.UnixConn)
	}
	if err != nil {
		for _, end := range ends {
			if end != nil {
				end.Close()
			}
		}
		return nil, nil, err
	}
	return ends[0], ends[1], nil
}
