package neterr

import (
	"errors"
	"syscall"

	"golang.org/x/sys/windows"
)

// IsRefused reports whether the host answered but no process listens at the port: the process there
// has ended. A timeout or an unreachable host says nothing about the process.
func IsRefused(err error) bool {
	return errors.Is(err, windows.WSAECONNREFUSED) || errors.Is(err, syscall.ECONNREFUSED)
}

// IsReset reports whether the peer has aborted the connection, as happens when its process exits.
func IsReset(err error) bool {
	return errors.Is(err, windows.WSAECONNRESET) || errors.Is(err, windows.WSAECONNABORTED) || errors.Is(err, syscall.ECONNRESET)
}
