//go:build unix

package logdirs

import "golang.org/x/sys/unix"

// maxOpenFiles returns the limit of open segment files: half of the process's limit. The rest is
// for connections.
func maxOpenFiles() int64 {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return 512
	}
	return int64(min(uint64(limit.Cur)/2, 1<<20))
}

// otherFiles is the number of descriptors reserved for listeners, the metadata log, checkpoints and
// index files.
const otherFiles = 128

// MaxConnections returns the largest number of connections that leaves enough descriptors for the
// logs.
func MaxConnections() int {
	n := int(maxOpenFiles())
	return n - min(otherFiles, n/2)
}
