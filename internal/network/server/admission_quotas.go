package server

import (
	"time"

	"gregor/internal/config"
	"gregor/internal/network/quota"
)

// connLimits are the configured connection limits.
type connLimits struct {
	all            listenerLimits // max.connections, max.connection.creation.rate
	perIP          int            // max.connections.per.ip
	perIPOverrides map[string]int // max.connections.per.ip.overrides, by address
	interBroker    string         // the inter-broker listener, which is exempt from the broker-wide limits
	window         quota.Window   // quota.window.num, quota.window.size.seconds
	of             func(listener string) listenerLimits
}

// listenerLimits are max.connections and max.connection.creation.rate of the broker or of one
// listener.
type listenerLimits struct {
	connections int
	rate        int // new connections per second
}

const noConnLimit = 1<<31 - 1

func newConnLimits(v *config.Values, maximum func() int) connLimits {
	all := listenerLimits{v.Int("max.connections"), v.Int("max.connection.creation.rate")}
	if maximum != nil {
		all.connections = min(all.connections, maximum())
	}
	return connLimits{
		all: all, perIP: v.Int("max.connections.per.ip"), perIPOverrides: perIPOverrides(v), interBroker: v.InterBrokerListener(),
		window: quota.Window{Samples: v.Int("quota.window.num"), Width: time.Duration(v.Int("quota.window.size.seconds")) * time.Second},
		of: func(listener string) listenerLimits {
			prefix := config.ListenerPrefix(listener)
			return listenerLimits{
				listenerInt(v, prefix, "max.connections", all.connections),
				listenerInt(v, prefix, "max.connection.creation.rate", all.rate),
			}
		},
	}
}

// listenerInt returns the listener's override of an integer setting. If there is no valid override,
// it returns the last argument.
func listenerInt(v *config.Values, prefix, key string, otherwise int) int {
	text, ok := v.Text(prefix + key)
	if !ok {
		return otherwise
	}
	parsed, err := config.Lookup(config.ScopeBroker, key).Parse(text)
	if n, ok := parsed.(int64); ok && err == nil {
		return int(n)
	}
	return otherwise
}

// connQuotas counts connections and decides which are accepted, like Kafka's ConnectionQuotas. It
// has no clock and no lock: the caller passes the time and holds Server.mu. Methods that take a
// listener may be called only while it is open.
type connQuotas struct {
	limits    connLimits
	rate      *quota.Rate
	total     int
	listeners map[string]*listenerQuota
	byIP      map[string]int

	ipLimits map[string]int // connection_creation_rate by address, "" for all others
	ipRates  map[string]*quota.Rate
}

// listenerQuota counts the connections of all listeners that share a name.
type listenerQuota struct {
	limits listenerLimits
	rate   *quota.Rate
	count  int
	open   int // number of open listeners: IPv4 and IPv6 may have one each under the same name
}

func newConnQuotas() *connQuotas {
	return &connQuotas{listeners: map[string]*listenerQuota{}, byIP: map[string]int{}, ipRates: map[string]*quota.Rate{}}
}

func (q *connQuotas) configure(l connLimits) {
	q.limits = l
	if q.rate == nil {
		q.rate = quota.NewRate(l.window)
	}
	for name, listener := range q.listeners {
		listener.limits = l.of(name)
	}
}

func (q *connQuotas) open(name string) {
	l := q.listeners[name]
	if l == nil {
		l = &listenerQuota{limits: q.limits.of(name), rate: quota.NewRate(q.limits.window)}
		q.listeners[name] = l
	}
	l.open++
}

// close removes a listener. Its connections may still be open.
func (q *connQuotas) close(name string) {
	if l := q.listeners[name]; l != nil {
		l.open--
		if l.open == 0 {
			delete(q.listeners, name)
		}
	}
}

// isProtected reports whether a listener is exempt from the limits of the whole broker: other
// brokers must be able to connect when clients use all connections. If there is only one listener,
// brokers cannot be told from clients, and nothing is exempt.
func (q *connQuotas) isProtected(listener string) bool {
	return listener == q.limits.interBroker && len(q.listeners) > 1
}

// countNew counts a new connection and returns how long it must wait to stay within the connection
// rates.
func (q *connQuotas) countNew(listener string, now time.Time) (wait time.Duration) {
	if !q.isProtected(listener) {
		wait = q.countDelay(q.rate, q.limits.all.rate, now)
	}
	l := q.listeners[listener]
	return max(wait, q.countDelay(l.rate, l.limits.rate, now))
}

// countDelay counts a new connection in the rate r. It returns how long the connection must be
// delayed to keep that rate within limit, but at most quota.window.size.seconds.
func (q *connQuotas) countDelay(r *quota.Rate, limit int, now time.Time) time.Duration {
	r.Add(1, now)
	switch limit {
	case noConnLimit:
		return 0
	case 0:
		return q.limits.window.Width
	}
	return min(r.Wait(float64(limit), now), q.limits.window.Width)
}

// full returns the setting whose limit is reached, or "" if there is room for one more connection.
func (q *connQuotas) full(listener string) string {
	switch l := q.listeners[listener]; {
	case l.count >= l.limits.connections:
		if l.limits.connections != q.limits.all.connections {
			return config.ListenerPrefix(listener) + "max.connections"
		}
		return "max.connections"
	case !q.isProtected(listener) && q.total >= q.limits.all.connections:
		return "max.connections"
	}
	return ""
}

// countAddress charges a new connection to the rate quota of its IP address, and returns 0 if the
// quota allows it. Otherwise it returns a delay, after which the caller must close the connection.
// Such a connection does not count towards the rates of the address, the listener or the broker.
func (q *connQuotas) countAddress(listener, ip string, now time.Time) time.Duration {
	limit, ok := q.ipLimits[ip]
	if !ok {
		if limit, ok = q.ipLimits[""]; !ok {
			return 0
		}
	}
	r := q.ipRates[ip]
	if r == nil {
		r = quota.NewRate(q.limits.window)
		q.ipRates[ip] = r
	}
	wait := q.countDelay(r, limit, now)
	if wait == 0 {
		return 0
	}
	r.Add(-1, now)
	if !q.isProtected(listener) {
		q.rate.Add(-1, now)
	}
	q.listeners[listener].rate.Add(-1, now)
	return wait
}

// add counts an accepted connection. ok is false if its IP address has too many connections.
// Otherwise the caller must call q.remove with l when the connection ends.
func (q *connQuotas) add(listener, ip string) (l *listenerQuota, ok bool) {
	maximum, ok := q.limits.perIPOverrides[ip]
	if !ok {
		maximum = q.limits.perIP
	}
	if q.byIP[ip] >= maximum {
		return nil, false
	}
	q.byIP[ip]++
	q.total++
	l = q.listeners[listener]
	l.count++
	return l, true
}

func (q *connQuotas) remove(l *listenerQuota, ip string) {
	q.total--
	l.count--
	q.byIP[ip]--
	if q.byIP[ip] == 0 {
		delete(q.byIP, ip)
	}
}

// excess returns how many connections are open beyond max.connections. That can happen because
// other brokers are exempt from the limit, or because the limit was lowered.
func (q *connQuotas) excess() int { return q.total - q.limits.all.connections }

// removeExpired forgets the connection rate of each address that has not connected within the quota
// window.
func (q *connQuotas) removeExpired(now time.Time) {
	for ip, r := range q.ipRates {
		if r.IsExpired(now) {
			delete(q.ipRates, ip)
		}
	}
}
