package quota

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
)

// Meter enforces one kind of rate quota, such as producer_byte_rate, for all clients. If no quota
// is set, counting costs one atomic load.
type Meter struct {
	window  Window
	maxWait time.Duration

	// limits is nil if no quota is set. An Account caches a client's quota until this pointer
	// changes. So each update stores a new pointer, even if it has changed the map in place.
	limits atomic.Pointer[Limits]
	// limitsMu guards the map behind limits. Take no other lock while holding it.
	limitsMu sync.RWMutex

	// mu guards rates and prune. A request takes it only if its Account is out of date.
	mu    sync.Mutex
	rates map[Client]*sharedRate
	// prune is the size that m.rates must reach before removeExpired scans it again.
	prune int
}

// NewMeter returns a meter without quotas. maxWait caps the throttle time; 0 means no cap.
func NewMeter(w Window, maxWait time.Duration) *Meter {
	return &Meter{window: w, maxWait: maxWait, rates: map[Client]*sharedRate{}, prune: minPrune}
}

// Update applies [Limits.Update] to the meter's limits. Usage that was recorded earlier still
// counts.
func (m *Meter) Update(before, image *metadata.Image, name string) {
	m.limitsMu.Lock()
	defer m.limitsMu.Unlock()
	l := Limits{}
	if current := m.limits.Load(); current != nil {
		l = *current
	}
	l.Update(before, image, name)
	m.setLimits(l)
}

func (m *Meter) setLimits(l Limits) {
	if len(l) == 0 {
		m.limits.Store(nil)
		return
	}
	m.limits.Store(&l)
}

// IsOn reports whether any client has a quota.
func (m *Meter) IsOn() bool { return m.limits.Load() != nil }

// Account caches a client's quota in one meter, so that the next request on the connection neither
// looks the quota up nor takes a lock that clients with other quotas need. The zero value is ready
// for use. It is safe for concurrent use.
type Account struct{ latest atomic.Pointer[clientQuota] }

// clientQuota is the result of a look-up. It is valid while limits and client match.
type clientQuota struct {
	limits *Limits
	client Client
	limit  float64
	rate   *sharedRate // nil if the client has no quota
}

// sharedRate is the usage of the clients that share one quota. Take its mutex after Meter.mu.
type sharedRate struct {
	mu sync.Mutex
	Rate
	// isRemoved is set when the Meter stops tracking this rate. An Account that has cached the
	// pointer must then look its client's rate up again.
	isRemoved bool
}

// Count records a client's usage, and returns how long to throttle the client.
func (m *Meter) Count(a *Account, c Client, value float64, now time.Time) time.Duration {
	wait, _, _ := m.count(a, c, value, now, false)
	return wait
}

// CountWithRoom is like Count, but also returns an amount that the client can still use now without
// being throttled.
func (m *Meter) CountWithRoom(a *Account, c Client, value float64, now time.Time) (wait time.Duration, room float64) {
	wait, room, _ = m.count(a, c, value, now, false)
	return wait, room
}

// Ask checks in advance whether a client's quota allows it to use value more units, such as bytes.
// If not, Ask records nothing and returns false, and the client must wait and retry.
//
// If value alone exceeds the quota of a whole window, no retry could succeed. In that case Ask
// returns true if the client is below its limit, and the client is throttled afterwards.
func (m *Meter) Ask(a *Account, c Client, value float64, now time.Time) (wait time.Duration, ok bool) {
	wait, _, ok = m.count(a, c, value, now, true)
	return wait, ok
}

// Most returns the largest burst that a client can use without being throttled. limited is false if
// the client has no quota.
func (m *Meter) Most(a *Account, c Client, now time.Time) (most float64, limited bool) {
	q := m.quotaOf(a, c, now)
	return m.most(q.limit), q.rate != nil
}

func (m *Meter) count(a *Account, c Client, value float64, now time.Time, mayRefuse bool) (wait time.Duration, room float64, ok bool) {
	for q := m.quotaOf(a, c, now); q.rate != nil; q = m.lookUp(a, c, now) {
		q.rate.mu.Lock()
		if !q.rate.isRemoved {
			wait, room, ok = m.charge(&q.rate.Rate, q.limit, value, now, mayRefuse)
			q.rate.mu.Unlock()
			return wait, room, ok
		}
		q.rate.mu.Unlock()
	}
	return 0, math.Inf(1), true
}

// charge is count for a client whose rate is locked.
func (m *Meter) charge(r *Rate, limit, value float64, now time.Time, mayRefuse bool) (wait time.Duration, room float64, ok bool) {
	mayRefuse = mayRefuse && (value <= m.most(limit) || r.Wait(limit, now) > 0)
	r.Add(value, now)
	if room := m.most(limit) - r.atMost(); room > 0 {
		return 0, room, true
	}
	if sum, over := r.measure(now); sum < limit*over.Seconds() {
		return 0, limit*over.Seconds() - sum, true
	}
	wait = r.Wait(limit, now)
	if m.maxWait > 0 {
		wait = min(wait, m.maxWait)
	}
	if mayRefuse && wait > 0 {
		r.Add(-value, now)
		return wait, 0, false
	}
	return wait, 0, true
}

// quotaOf returns a client's quota, from the account if that is up to date.
func (m *Meter) quotaOf(a *Account, c Client, now time.Time) clientQuota {
	if q := a.latest.Load(); q != nil && q.limits == m.limits.Load() && q.client == c {
		return *q
	}
	return m.lookUp(a, c, now)
}

// lookUp finds a client's quota, and stores it in the account.
func (m *Meter) lookUp(a *Account, c Client, now time.Time) clientQuota {
	q := clientQuota{limits: m.limits.Load(), client: c}
	if q.limits == nil {
		return q
	}
	m.limitsMu.RLock()
	limit, shares, limited := q.limits.find(c)
	m.limitsMu.RUnlock()
	if limited {
		q.limit, q.rate = limit, m.rateOf(shares, now)
	}
	a.latest.Store(new(q))
	return q
}

// rateOf returns the usage of one quota, and creates it if necessary. The shares argument comes
// from Limits.find, and identifies the clients that share the quota.
func (m *Meter) rateOf(shares Client, now time.Time) *sharedRate {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.rates[shares]
	if r == nil {
		m.removeExpired(now)
		r = &sharedRate{Rate: Rate{window: m.window}}
		m.rates[shares] = r
	}
	return r
}

func (m *Meter) most(limit float64) float64 {
	return limit * (time.Duration(max(m.window.Samples-1, 1)) * m.window.Width).Seconds()
}

// minPrune is how many clients must be tracked before idle clients are removed.
const minPrune = 1000

// removeExpired frees the rates of idle clients. It scans the map only when the number of rates has
// doubled since the last scan.
func (m *Meter) removeExpired(now time.Time) {
	if len(m.rates) < m.prune {
		return
	}
	for c, r := range m.rates {
		r.mu.Lock()
		if r.IsExpired(now) {
			delete(m.rates, c)
			r.isRemoved = true
		}
		r.mu.Unlock()
	}
	m.prune = max(2*len(m.rates), minPrune)
}
