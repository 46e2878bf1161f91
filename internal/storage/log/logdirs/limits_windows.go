package logdirs

import "math"

// maxOpenFiles returns the limit of open segment files. Windows has no relevant limit per process.
func maxOpenFiles() int64 { return 1 << 16 }

// MaxConnections returns math.MaxInt32. On Windows, connections need not be limited to leave file
// descriptors for the logs.
func MaxConnections() int { return math.MaxInt32 }
