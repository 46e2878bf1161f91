package vfs

import "io/fs"

// simulatedInfo describes a file of a simulated file system, such as vfstest.Mem. The operating
// system knows nothing about such a file.
type simulatedInfo interface {
	Identity() string
	Origin() Origin
}

// Identity returns a string that stays the same while a file is not changed and the machine is not restarted, and that no copy
// of the file has. It is empty if the system cannot tell.
func Identity(info fs.FileInfo) string {
	if simulated, ok := info.(simulatedInfo); ok {
		return simulated.Identity()
	}
	return osIdentity(info)
}
