//go:build !linux

package log

import "syscall"

// sendfile is not used here: the caller copies.
func (s Slice) sendfile(syscall.Conn, int) (sent int64, handled bool, err error) {
	return 0, false, nil
}
