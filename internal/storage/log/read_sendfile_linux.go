package log

import (
	"io"
	"os"
	"syscall"
)

// maxSendfile is the maximum number of bytes that one call of sendfile(2) transfers.
const maxSendfile = 0x7ffff000

// sendfile sends the slice to a socket with sendfile(2). It does not use or change the file's seek
// position. If the kernel does not support sendfile for these descriptors, it sends nothing and
// returns handled=false.
//
// A client may take minutes to read a response. So before each system call, sendfile checks that
// the remaining bytes have not been truncated from the log.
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
				return false // Wait until the socket is writable.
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
