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

	mu    sync.Mutex
	rates map[Client]*Rate
	// prune is the size that m.rates must reach before removeExpired scans it again.
	prune int
}

// NewMeter returns a meter without quotas. maxWait caps the throttle time; 0 means no cap.
func NewMeter(w Window, maxWait time.Duration) *Meter {
	return &Meter{window: w, maxWait: maxWait, rates: map[Client]*Rate{}, prune: minPrune}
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

// Count records a client's usage, and returns how long to throttle the client.
func (m *Meter) Count(c Client, value float64, now time.Time) time.Duration {
	wait, _ := m.CountWithRoom(new(Account), c, value, now)
	return wait
}

// Account caches a client's quota in one meter, so that the next request on the connection need not
// look the quota up. The zero value is ready for use.
type Account struct {
	// limits and client are the cache key. The other fields are valid only while both match.
	limits  *Limits
	client  Client
	limited bool
	limit   float64
	shares  Client
	rate    *Rate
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
func (m *Meter) Ask(c Client, value float64, now time.Time) (wait time.Duration, ok bool) {
	wait, _, ok = m.count(new(Account), c, value, now, true)
	return wait, ok
}

func (m *Meter) count(a *Account, c Client, value float64, now time.Time, mayRefuse bool) (wait time.Duration, room float64, ok bool) {
	limits := m.limits.Load()
	if limits == nil {
		return 0, math.Inf(1), true
	}
	if a.limits != limits || a.client != c {
		*a = Account{limits: limits, client: c}
		a.limit, a.shares, a.limited = m.find(limits, c)
	}
	if !a.limited {
		return 0, math.Inf(1), true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if a.rate == nil || a.rate.removed {
		a.rate = m.rateOf(a.shares, now)
	}
	r, limit := a.rate, a.limit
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

func (m *Meter) find(l *Limits, c Client) (limit float64, shares Client, ok bool) {
	m.limitsMu.RLock()
	defer m.limitsMu.RUnlock()
	return l.find(c)
}

// rateOf returns the Rate that measures the usage of one quota, and creates it if necessary. The
// shares argument comes from Limits.find, and identifies the clients that share the quota. The
// caller holds mu.
func (m *Meter) rateOf(shares Client, now time.Time) *Rate {
	r := m.rates[shares]
	if r == nil {
		m.removeExpired(now)
		r = NewRate(m.window)
		m.rates[shares] = r
	}
	return r
}

// Most returns the largest burst that a client can use without being throttled. limited is false if
// the client has no quota.
func (m *Meter) Most(c Client) (most float64, limited bool) {
	limits := m.limits.Load()
	if limits == nil {
		return 0, false
	}
	limit, _, limited := m.find(limits, c)
	return m.most(limit), limited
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
		if r.IsExpired(now) {
			delete(m.rates, c)
			r.removed = true
		}
	}
	m.prune = max(2*len(m.rates), minPrune)
}
