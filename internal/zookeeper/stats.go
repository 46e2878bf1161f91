package zookeeper

import (
	"math"
	"sync/atomic"
	"time"
)

// counters contains the statistics that the four-letter commands report. The srst command resets
// the two packet counts.
type counters struct {
	received, receivedBytes, sent  atomic.Int64 // packets and bytes received, and packets sent
	rejected                       atomic.Int64 // connections refused because of maxCnxns or maxClientCnxns
	dropped                        atomic.Int64 // closed connections
	connects, revalidated, expired atomic.Int64 // handshakes, resumed sessions and expired sessions
	authFailed, watchBytes         atomic.Int64
	responseBytes, snapshots       atomic.Int64
	digestMismatches               atomic.Int64
}

// latency summarizes the response times, in whole milliseconds as in ZooKeeper.
type latency struct{ min, max, sum, count int64 }

func newLatency() latency { return latency{min: math.MaxInt64} }

func (l *latency) add(ms int64) {
	l.min, l.max = min(l.min, ms), max(l.max, ms)
	l.sum += ms
	l.count++
}

func (l *latency) least() int64 {
	if l.count == 0 {
		return 0
	}
	return l.min
}

func (l *latency) average() float64 {
	if l.count == 0 {
		return 0
	}
	return math.Round(float64(l.sum)/float64(l.count)*1e4) / 1e4 // ZooKeeper rounds to four decimals.
}

// sizes records the latest, smallest and largest size of an answer, in bytes.
type sizes struct{ last, min, max int64 }

func newSizes() sizes { return sizes{-1, -1, -1} }

func (s *sizes) add(n int64) {
	s.last = n
	if s.min < 0 || n < s.min {
		s.min = n
	}
	s.max = max(s.max, n)
}

// connStats contains the statistics of one connection, for the cons command.
type connStats struct {
	sent     int64
	lastOp   string
	lastCxid int64
	lastZxid int64
	lastAtMs int64
	lastMs   int64
	latency  latency
}

func (s *connStats) reset() {
	*s = connStats{lastOp: "NA", lastCxid: -1, lastZxid: -1, latency: newLatency()}
}

func (s *connStats) answered(op string, cxid int32, zxid, atMs, ms int64) {
	if cxid >= 0 { // negative xids mark pings and other special requests
		s.lastCxid = int64(cxid)
	}
	s.lastZxid, s.lastOp, s.lastAtMs, s.lastMs = zxid, op, atMs, ms
	s.latency.add(ms)
}

// javaDate formats a time like Java's Date.
func javaDate(t time.Time) string { return t.Format("Mon Jan 02 15:04:05 MST 2006") }
