//go:build unix

package tocontrollers

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// otherOwner returns the user id of a file's owner, and whether it differs from the effective user
// id of this process.
func otherOwner(info fs.FileInfo) (uid int, isOther bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), int(stat.Uid) != os.Geteuid()
}

// checkWritable returns an error if the current user cannot create files in dir.
func checkWritable(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }
