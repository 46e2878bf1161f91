package log

import (
	"io"
	"os"
	"syscall"
)

// maxSendfile is the most that one call moves (see sendfile(2)).
const maxSendfile = 0x7ffff000

// sendfile sends the slice from an explicit offset of its file to a socket. handled is false if the kernel does not support it
// for these descriptors; then nothing was sent.
//
// A client may take minutes to read a response. So each call sends only bytes that no truncation has removed.
func (s Slice) sendfile(conn syscall.Conn, file int) (sent int64, handled bool, err error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, false, nil
	}
	var failure error
	err = raw.Write(func(fd uintptr) (done bool) {
		for sent < int64(s.n) {
			at := s.position + sent
			left := s.whole() - sent
			if left <= 0 {
				failure = io.ErrUnexpectedEOF
				return true
			}
			m, err := syscall.Sendfile(int(fd), file, &at, int(min(left, maxSendfile)))
			if m > 0 {
				sent += int64(m)
			}
			switch {
			case err == syscall.EINTR:
			case err == syscall.EAGAIN:
				return false // wait until the socket takes more
			case err != nil:
				failure = err
				return true
			case m == 0:
				failure = io.ErrUnexpectedEOF
				return true
			}
		}
		return true
	})
	if err == nil {
		err = failure
	}
	if sent == 0 && (err == syscall.EINVAL || err == syscall.ENOSYS || err == syscall.EOPNOTSUPP) {
		return 0, false, nil
	}
	if errno, ok := err.(syscall.Errno); ok {
		err = os.NewSyscallError("sendfile", errno)
	}
	return sent, true, err
}
