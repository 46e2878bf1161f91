//go:build !linux

package peer

import (
	"net"
	"time"
)

// limitUnacknowledged does nothing, because TCP_USER_TIMEOUT exists only on Linux. Keep-alive
// probes still detect a dead connection.
func limitUnacknowledged(*net.TCPConn, time.Duration) {}
