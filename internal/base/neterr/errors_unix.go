//go:build !windows

package neterr

import (
	"errors"
	"syscall"
)

// IsRefused reports whether the host answered but no process listens at the port: the process there
// has ended. A timeout or an unreachable host says nothing about the process.
func IsRefused(err error) bool { return errors.Is(err, syscall.ECONNREFUSED) }

// IsReset reports whether the peer has aborted the connection, as happens when its process exits.
func IsReset(err error) bool {
	return errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNABORTED)
}
