//go:build !linux

package log

import "syscall"

// sendfile returns handled=false on this system, so the caller copies the bytes.
func (s Slice) sendfile(syscall.Conn, int) (sent int64, handled bool, err error) {
	return 0, false, nil
}
