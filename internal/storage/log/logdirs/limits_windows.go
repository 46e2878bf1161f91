package logdirs

import "math"

// maxOpenFiles returns the limit of open segment files. Windows has no relevant limit per process.
func maxOpenFiles() int64 { return 1 << 16 }

// MaxConnections returns the largest number of connections that leaves enough descriptors for the
// logs.
func MaxConnections() int { return math.MaxInt32 }
