package distant

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"gregor/bench/harness"
	"gregor/bench/link"
)

// The figures of a plain TCP copy.
const (
	tcpMBps       = "TCP copy MB/s"
	retransmitted = "packets retransmitted"
	outOfOrder    = "packets out of order"
)

// link returns the link from the host of broker 1 to that of broker 2.
func (l *lab) link() link.Link { return link.Link{From: l.host(1), To: l.host(2)} }

// copyPlainly copies bytes over a new TCP connection. Like a catch-up, the copy counts from its
// first byte, and ends after longestCopy.
func (r *run) copyPlainly(bytes int64) (harness.Figures, error) {
	lost := func() (float64, float64) {
		return tcpCounter(r.node(1), "snmp", "RetransSegs"), tcpCounter(r.node(2), "netstat", "TCPOFOQueue")
	}
	resentBefore, unorderedBefore := lost()
	rate, err := r.link().Copy(r.ctx, bytes, longestCopy)
	resent, unordered := lost()
	return harness.Figures{tcpMBps: rate, retransmitted: resent - resentBefore, outOfOrder: unordered - unorderedBefore}, err
}

// tcpCounter returns a counter of TCP on a node's host. The file in /proc/PID/net has lines of
// names, each followed by a line of values.
func tcpCounter(node harness.Node, file, name string) float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", node.Pid(), file))
	lines := strings.Split(string(text), "\n")
	for i := 0; i+1 < len(lines); i += 2 {
		if at := slices.Index(strings.Fields(lines[i]), name); at >= 0 {
			n, _ := strconv.ParseFloat(strings.Fields(lines[i+1])[at], 64)
			return n
		}
	}
	return 0
}
