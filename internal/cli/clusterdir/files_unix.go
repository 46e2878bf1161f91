//go:build unix

package clusterdir

import (
	"io/fs"
	"os"
	"syscall"
)

// keepOwner gives file the same owner and group as old, because the broker may run as a different
// user than this command.
func keepOwner(file string, old fs.FileInfo) error {
	if s, ok := old.Sys().(*syscall.Stat_t); ok && (int(s.Uid) != os.Geteuid() || int(s.Gid) != os.Getegid()) {
		return os.Chown(file, int(s.Uid), int(s.Gid))
	}
	return nil
}
