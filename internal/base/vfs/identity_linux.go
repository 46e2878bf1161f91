package vfs

import (
	"fmt"
	"io/fs"
	"syscall"
)

// osIdentity combines the inode number with the ctime. A copy may reuse the inode of a deleted
// original, but no program can set the ctime.
func osIdentity(info fs.FileInfo) string {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%x.%x", st.Ino, st.Ctim.Nano())
}
