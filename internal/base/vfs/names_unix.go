//go:build unix

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

func systemPath(name string) string { return name }

// IsBadName reports whether err means that the file system does not allow a file name. Mounted
// Windows file systems report this as EINVAL, which counts only for operations that take a name: on
// an open file EINVAL means something else.
func IsBadName(err error) bool {
	var path *fs.PathError
	var link *os.LinkError
	takesName := errors.As(err, &link) || errors.As(err, &path) && (path.Op == "mkdir" || path.Op == "open" || path.Op == "stat")
	return errors.Is(err, syscall.ENAMETOOLONG) || takesName && (errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EILSEQ))
}

// IsInUse reports whether an operation failed because another program has the file open. That
// happens only on Windows.
func IsInUse(error) bool { return false }
