package vfs

import (
	"fmt"
	"io/fs"
	"syscall"
)

// osIdentity returns a string that tells a file from its copies: the inode number and the ctime.
// The inode number alone is not enough, because a copy may reuse the inode of a deleted original.
// No program can set the ctime.
func osIdentity(info fs.FileInfo) string {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return ""
	}
	return fmt.Sprintf("%x.%x", st.Ino, st.Ctim.Nano())
}
