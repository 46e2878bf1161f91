package zookeeper

import (
	"net/netip"
	"sync"
	"time"
)

// refusals rate-limits the log lines about refused clients, which typically retry without end.
type refusals struct {
	mu   sync.Mutex
	last map[refusal]time.Time
}

type refusal struct {
	from netip.Addr
	why  string // the reason, since clients at one address may fail for different reasons
}

const (
	refusalEvery = time.Minute
	maxRefusals  = 1000
)

// shouldLog reports whether to log now that a client of this address was refused.
func (r *refusals) shouldLog(from netip.Addr, why string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	key := refusal{from, why}
	if last, ok := r.last[key]; ok && now.Sub(last) < refusalEvery {
		return false
	}
	if r.last == nil || len(r.last) >= maxRefusals {
		r.last = map[refusal]time.Time{}
	}
	r.last[key] = now
	return true
}

// refuse logs why a client's first request was rejected. It does not close the connection.
func (l *loop) refuse(c *conn, frame []byte, err error) {
	if !l.s.refused.shouldLog(c.remote.Addr(), "first request", time.Now()) {
		return
	}
	what := "closing a connection"
	// A ZooKeeper session request starts with protocol version 0. A Kafka request starts with its
	// key, usually ApiVersions (18).
	if len(frame) >= 2 && frame[0] == 0 && frame[1] == 18 {
		what = "closing a connection: the client uses Kafka's protocol, but this is a ZooKeeper server; connect to the port of a broker"
	}
	l.s.log.Warn(what, "client", c.String(), "error", err.Error())
}
