//go:build !linux

package peer

import (
	"net"
	"time"
)

// limitUnacknowledged does nothing on this system: only Linux has such a limit. Keep-alive probes
// detect a silent connection.
func limitUnacknowledged(*net.TCPConn, time.Duration) {}
