//go:build unix

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

func systemPath(name string) string { return name }

// IsBadName reports whether an error says that the file system cannot hold a name. Mounted file systems of Windows say that with EINVAL,
// which means something else for a file that is open already.
func IsBadName(err error) bool {
	var path *fs.PathError
	var link *os.LinkError
	takesName := errors.As(err, &link) || errors.As(err, &path) && (path.Op == "mkdir" || path.Op == "open" || path.Op == "stat")
	return errors.Is(err, syscall.ENAMETOOLONG) || takesName && (errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EILSEQ))
}

// IsInUse reports whether an error says that another program has a file open. Only Windows refuses anything for that reason.
func IsInUse(error) bool { return false }
