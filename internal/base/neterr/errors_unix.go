//go:build !windows

package neterr

import (
	"errors"
	"syscall"
)

// IsRefused reports whether err is "connection refused". Unlike a timeout or an unreachable host,
// this shows that no process is listening on the port.
func IsRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// IsReset reports whether the peer has aborted the connection, as happens when its process exits.
func IsReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNABORTED)
}
