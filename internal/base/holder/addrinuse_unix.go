//go:build !windows

package holder

import (
	"errors"
	"syscall"
)

// IsAddrInUse reports whether listening failed because another process uses the address.
func IsAddrInUse(err error) bool { return errors.Is(err, syscall.EADDRINUSE) }
