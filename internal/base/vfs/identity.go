package vfs

import "io/fs"

// simulatedInfo describes a file of a simulated file system, such as vfstest.Mem. The operating
// system knows nothing about such a file.
type simulatedInfo interface {
	Identity() string
	Origin() Origin
}

// Identity returns a string that distinguishes a file from all copies of it. The string stays the
// same until the file changes or the machine restarts. It is empty on systems that cannot provide
// it.
func Identity(info fs.FileInfo) string {
	if simulated, ok := info.(simulatedInfo); ok {
		return simulated.Identity()
	}
	return osIdentity(info)
}
