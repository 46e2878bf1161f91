//go:build unix

package tocontrollers

import (
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// otherOwner returns the owner of a file, and whether that is another user than this process runs
// as.
func otherOwner(info fs.FileInfo) (uid int, isOther bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, false
	}
	return int(stat.Uid), int(stat.Uid) != os.Geteuid()
}

// checkWritable returns why this user cannot create a file in a directory.
func checkWritable(dir string) error { return unix.Access(dir, unix.W_OK|unix.X_OK) }
