package replica

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/wake"
	"gregor/internal/metadata"
)

// tickInterval is the longest time between two calls of Manager.Tick.
const tickInterval = 500 * time.Millisecond

// ticker holds the goroutine that calls Manager.Tick, and tracks the Manager's other background
// goroutines for Close.
type ticker struct {
	ctx    context.Context
	cancel context.CancelFunc
	woken  chan struct{}
	wg     sync.WaitGroup

	mu     sync.Mutex
	shrunk time.Time // shrunk is the time of the last check for lagging followers.
	closed bool
}

func (m *Manager) start() {
	t := &m.ticker
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.woken = make(chan struct{}, 1)
	m.proposals.batcher = batcher{manager: m, pauses: backoff.Backoff{First: minAlterPause, Max: maxAlterPause}}
	m.placements.batcher = batcher{manager: m, pauses: backoff.Backoff{First: minPlacePause, Max: maxPlacePause}}
	m.fetchers = m.newFetchers()
	m.moves.manager, m.moves.promote = m, m.o.Dirs.Promote
	m.trash.manager, m.trash.purged = m, map[metadata.UUID]bool{}
	m.startThrottles()
	m.watched.leaders = make(map[*leader]struct{})
	if m.o.Inline || m.o.Alter == nil {
		return
	}
	t.wg.Go(func() {
		timer := time.NewTimer(tickInterval)
		defer timer.Stop()
		for {
			select {
			case <-t.ctx.Done():
				return
			case <-timer.C:
			case <-t.woken:
			}
			timer.Reset(m.Tick())
		}
	})
}

// run starts a goroutine that Close waits for. It returns false after Close.
func (t *ticker) run(do func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.wg.Go(do)
	return true
}

// wake makes the ticker's goroutine run Tick.
func (m *Manager) wake() { wake.Up(m.ticker.woken) }

// Close stops the fetchers and the other goroutines. The partitions keep their state, but followers
// no longer fetch, and ISRs no longer change.
func (m *Manager) Close() {
	m.ticker.mu.Lock()
	m.ticker.closed = true
	m.ticker.mu.Unlock()
	m.ticker.cancel()
	m.fetchers.Close()
	m.ticker.wg.Wait()
}

// Tick does the periodic work: it shrinks and expands ISRs, retries requests to the controller, and
// starts repairs. It returns the time until the next call is due. The Manager calls Tick itself,
// except in simulations, which set the Inline option.
func (m *Manager) Tick() time.Duration {
	now := m.now()
	t := &m.ticker
	t.mu.Lock()
	shrink := now.Sub(t.shrunk) >= m.lag()/2 || now.Before(t.shrunk)
	if shrink {
		t.shrunk = now
	}
	t.mu.Unlock()
	sendProposals := m.proposals.hold(m.proposals.send)
	if shrink {
		m.All(func(p *Partition) {
			if ld := p.role.Load().leader; ld != nil {
				ld.review(now, true)
			}
		})
	}
	m.reviewWatched()
	m.sampleCopies(now)
	sendProposals()
	m.placements.send()
	m.fetchers.CheckBrokerEpoch()
	m.sendReports()
	m.trash.send()
	m.settleDoubts()
	m.startRepairs()
	m.reviewFullDisks()
	if m.o.Inline {
		m.moves.step()
	}
	wait := tickInterval
	for _, due := range []time.Time{m.proposals.due(), m.placements.due()} {
		if !due.IsZero() {
			wait = min(wait, max(due.Sub(now), time.Millisecond))
		}
	}
	return wait
}

// watchedLeaders holds the partitions that this broker leads and that have followers outside the
// ISR. Tick checks whether those followers can rejoin. If they are all fenced, the partition is
// dropped from the set, until a broker returns or the topic's settings change.
type watchedLeaders struct {
	mu      sync.Mutex
	leaders map[*leader]struct{}
}

// watch adds a leader to the set that Tick reviews. ld.mu may be held.
func (m *Manager) watch(ld *leader) {
	m.watched.mu.Lock()
	defer m.watched.mu.Unlock()
	m.watched.leaders[ld] = struct{}{}
}

// watchAgain makes Tick resume checking whether p's followers can rejoin the ISR. It does nothing
// if this broker does not lead p, or if all replicas are in sync.
func (m *Manager) watchAgain(p *Partition) {
	ld := p.role.Load().leader
	if ld == nil {
		return
	}
	ld.mu.Lock()
	defer ld.mu.Unlock()
	if len(ld.isr) < len(ld.replicas) {
		m.watch(ld)
	}
}

// reviewWatched checks whether followers outside the ISR can rejoin. Checking at each fetch is not
// enough: the last fetch may have arrived while the broker was fenced or another ISR change was in
// flight, and incremental fetches omit idle partitions.
func (m *Manager) reviewWatched() {
	m.watched.mu.Lock()
	list := slices.Collect(maps.Keys(m.watched.leaders))
	m.watched.mu.Unlock()
	if m.o.Inline { // Simulations need a repeatable order.
		slices.SortFunc(list, func(a, b *leader) int { return a.p.compare(b.p) })
	}
	now := m.now()
	for _, ld := range list {
		// Remove ld from the set first, and add it back below if necessary. Another goroutine may
		// add ld during the review, and a removal after the review would undo that addition.
		m.watched.mu.Lock()
		delete(m.watched.leaders, ld)
		m.watched.mu.Unlock()
		if ld.review(now, false) {
			m.watch(ld)
		}
	}
}

// hasActiveBroker reports whether any broker changed by delta is now active, and so may join ISRs.
func hasActiveBroker(delta *metadata.Delta) bool {
	for _, b := range delta.Brokers() {
		if b.New.IsActive() {
			return true
		}
	}
	return false
}
