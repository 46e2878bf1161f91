package holder

import (
	"errors"

	"golang.org/x/sys/windows"
)

// IsAddrInUse reports whether listening failed because another process uses the address.
func IsAddrInUse(err error) bool { return errors.Is(err, windows.WSAEADDRINUSE) }
