//go:build unix

package logdirs

import "golang.org/x/sys/unix"

// maxOpenFiles is the limit of open segment files: half of the process's limit. The rest is for connections.
func maxOpenFiles() int64 {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 512
	}
	return int64(min(uint64(limit.Cur)/2, 1<<20))
}

// otherFiles is reserved for listeners, the metadata log, checkpoints, and indexes that are being written.
const otherFiles = 128

// MaxConnections is how many connections leave enough descriptors for the logs.
func MaxConnections() int {
	n := int(maxOpenFiles())
	return n - min(otherFiles, n/2)
}
