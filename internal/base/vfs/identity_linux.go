package vfs

import (
	"fmt"
	"io/fs"
	"syscall"
)

// osIdentity is the inode with the time of its last change. A copy may get the inode of a deleted original, but no program can
// set that time.
func osIdentity(info fs.FileInfo) string {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%x.%x", st.Ino, st.Ctim.Nano())
}
