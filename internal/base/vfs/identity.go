package vfs

import (
	"fmt"
	"io/fs"
)

// memID stands for the inode of a file in a Mem.
type memID uint64

// Identity returns a string that stays the same while a file is not changed and the machine is not restarted, and that no copy
// of the file has. It is empty if the system cannot tell.
func Identity(info fs.FileInfo) string {
	if id, ok := info.Sys().(memID); ok {
		return fmt.Sprintf("%016x", uint64(id))
	}
	return osIdentity(info)
}
