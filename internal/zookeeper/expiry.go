package zookeeper

// expiry tracks the deadlines of sessions, rounded up to multiples of a tick like ZooKeeper's
// ExpiryQueue. So repeated heartbeats within a tick change nothing. Times are milliseconds of a
// monotonic clock.
type expiry struct {
	tickMs  int64
	next    int64 // next tick to check
	buckets map[int64]map[int64]struct{}
	at      map[int64]int64 // maps each session id to its deadline
}

func newExpiry(tickMs, nowMs int64) *expiry {
	e := &expiry{tickMs: tickMs, buckets: map[int64]map[int64]struct{}{}, at: map[int64]int64{}}
	e.next = e.round(nowMs)
	return e
}

// round returns the first multiple of the tick length that is greater than ms.
func (e *expiry) round(ms int64) int64 { return (ms/e.tickMs + 1) * e.tickMs }

// touch extends a session to its full timeout from now on.
func (e *expiry) touch(session, nowMs, timeoutMs int64) {
	due := e.round(nowMs + timeoutMs)
	old, known := e.at[session]
	if known && old == due {
		return
	}
	if known {
		e.take(session, old)
	}
	b := e.buckets[due]
	if b == nil {
		b = map[int64]struct{}{}
		e.buckets[due] = b
	}
	b[session] = struct{}{}
	e.at[session] = due
}

func (e *expiry) take(session, due int64) {
	b := e.buckets[due]
	delete(b, session)
	if len(b) == 0 {
		delete(e.buckets, due)
	}
}

// forget removes a closed session.
func (e *expiry) forget(session int64) {
	if due, ok := e.at[session]; ok {
		e.take(session, due)
		delete(e.at, session)
	}
}

// due removes and returns the expired sessions. If it is called more than a tick late, the process
// was paused, and the clients' heartbeats have not been read yet. In that case all sessions are
// extended by the delay.
func (e *expiry) due(nowMs int64) (over []int64) {
	if late := nowMs - e.next; late > e.tickMs {
		e.shift(e.round(late))
	}
	for ; e.next <= nowMs; e.next += e.tickMs {
		for session := range e.buckets[e.next] {
			over = append(over, session)
			delete(e.at, session)
		}
		delete(e.buckets, e.next)
	}
	return over
}

func (e *expiry) shift(ms int64) {
	moved := make(map[int64]map[int64]struct{}, len(e.buckets))
	for due, b := range e.buckets {
		moved[due+ms] = b
	}
	for session := range e.at {
		e.at[session] += ms
	}
	e.buckets = moved
	e.next += ms
}
