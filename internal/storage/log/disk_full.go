package log

import (
	"errors"
	"syscall"

	"gregor/internal/base/vfs"
)

// IsDiskFull reports whether a file system has refused an operation for lack of space or quota.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, vfs.ErrNoSpace) || isQuota(err)
}
