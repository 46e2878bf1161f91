package quota

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/metadata"
)

// Meter limits the rate of one thing that clients use. Without a quota it costs one atomic load.
type Meter struct {
	window  Window
	longest time.Duration

	limits   atomic.Pointer[Limits] // each change stores another pointer, also to the same map
	limitsMu sync.RWMutex           // guards that map; a leaf

	mu    sync.Mutex
	rates map[Client]*Rate
	prune int // number of rates at which the expired ones are removed
}

// NewMeter returns a meter without quotas. No client waits longer than longest; 0: each waits for as long as it takes.
func NewMeter(w Window, longest time.Duration) *Meter {
	return &Meter{window: w, longest: longest, rates: map[Client]*Rate{}, prune: minPrune}
}

// Update is [Limits.Update] for the quotas of the meter. What clients have used before still counts.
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

// Count counts what a client has used, and returns how long it must wait.
func (m *Meter) Count(c Client, value float64, now time.Time) time.Duration {
	wait, _ := m.CountWithRoom(new(Account), c, value, now)
	return wait
}

// Account remembers a client's quota in one meter, so that the next request of a connection need not search for it. The zero value is
// ready to use.
type Account struct {
	limits  *Limits // the rest is valid for these limits and this client
	client  Client
	limited bool
	limit   float64
	shares  Client
	rate    *Rate
}

// CountWithRoom is Count that also returns an amount that the client can still use now without a wait.
func (m *Meter) CountWithRoom(a *Account, c Client, value float64, now time.Time) (wait time.Duration, room float64) {
	wait, room, _ = m.count(a, c, value, now, false)
	return wait, room
}

// Ask counts what a client wants to use. If that is too much now, Ask counts nothing and returns false: the client must wait, and ask again.
// It gets more than a whole window allows if it was below its limit, and waits afterwards. Otherwise it would ask for ever.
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
	if m.longest > 0 {
		wait = min(wait, m.longest)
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

// rateOf returns the rate that clients share. mu is held.
func (m *Meter) rateOf(shares Client, now time.Time) *Rate {
	r := m.rates[shares]
	if r == nil {
		m.removeExpired(now)
		r = NewRate(m.window)
		m.rates[shares] = r
	}
	return r
}

// Most returns the most that a client can use at once without a wait, if it has a quota.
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

// minPrune is the least number of clients at which those are forgotten that were quiet for a whole window.
const minPrune = 1000

// removeExpired removes expired rates each time that the number of rates has doubled.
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
