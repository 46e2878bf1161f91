package server

import (
	"os"
	"syscall"
)

// writeWithMore writes bytes and tells the kernel that a range of a file follows at once
// (MSG_MORE). So the head of the response leaves in one packet with the first records. handled is
// false if the connection does not support this.
func (w *progressConn) writeWithMore(b []byte) (handled bool, err error) {
	raw, err := w.SyscallConn()
	if err != nil {
		return false, nil
	}
	var failure error
	err = raw.Write(func(fd uintptr) (done bool) {
		for len(b) > 0 {
			n, err := syscall.SendmsgN(int(fd), b, nil, nil, syscall.MSG_MORE|syscall.MSG_NOSIGNAL)
			switch err {
			case nil:
				b = b[n:]
			case syscall.EINTR:
			case syscall.EAGAIN:
				return false
			default:
				failure = os.NewSyscallError("sendmsg", err)
				return true
			}
		}
		return true
	})
	if err == nil {
		err = failure
	}
	return true, err
}
