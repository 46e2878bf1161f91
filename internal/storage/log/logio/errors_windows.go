package logio

import (
	"errors"
	"syscall"
)

// isQuota reports whether err is ERROR_DISK_FULL (112) or ERROR_HANDLE_DISK_FULL (39).
func isQuota(err error) bool {
	return errors.Is(err, syscall.Errno(112)) || errors.Is(err, syscall.Errno(39))
}
