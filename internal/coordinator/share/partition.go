package share

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/storage/replica"
)

// partition is a share partition, for as long as no other broker leads it and its stored state is not replaced. Its goroutine works in
// rounds: each stores all that has changed.
type partition struct {
	m       *Manager
	key     sharestate.Key
	replica *replica.Partition
	term    int             // of the replica's leadership
	ctx     context.Context // ends when the partition is dropped
	drop    context.CancelCauseFunc
	work    waker
	stored  storedState // only for the goroutine

	deniedSince time.Time // see waitsForACL; only for the one delivery of dead letters that runs

	mu           sync.Mutex
	leaderEpoch  int32          // that the coordinator knows; only the goroutine changes it
	window       *flight.Window // nil until it is loaded
	begun, ended int64          // rounds
	roundEnd     chan struct{}  // closed at the end of the next round
	compare      bool           // the next round compares the state with the coordinator's
	servesAfter  int64          // no record is acquired until this round has ended
	archiving    bool           // records are on their way to the dead-letter queue
	alarmMs      int64          // when the goroutine wakes by itself, by the monotonic clock
	used         time.Time
	polls        map[replica.Waiter]*replica.Watch // and the sources that have been quiet
	stopPending  func() bool                       // see wakeAfter; may be nil

	remoteBytesUsed int // of the last remote read: see minRemoteBytes
}

// errStale drops a partition that the next request loads again.
var errStale = errors.New("the share partition must be loaded again")

// idleTime is how long a partition without consumers stays in memory. One with consumers compares its state with the coordinator's when
// it has stored nothing for that long.
const idleTime = time.Minute

func newPartition(m *Manager, key sharestate.Key, r *replica.Partition, leadership replica.Leadership) *partition {
	p := &partition{
		m: m, key: key, replica: r, term: leadership.Term, leaderEpoch: leadership.Epoch,
		work: make(waker, 1), roundEnd: make(chan struct{}), used: time.Now(), polls: map[replica.Waiter]*replica.Watch{},
	}
	p.ctx, p.drop = context.WithCancelCause(m.ctx)
	return p
}

func (p *partition) settings() *Settings { return p.m.o.Settings(p.key.Group) }

func (p *partition) logger() *slog.Logger {
	return p.m.o.Logger.With("group", p.key.Group, "topic", p.replica.Topic(), "partition", p.key.Partition)
}

// run returns why the partition must be dropped.
func (p *partition) run() error {
	if err := p.load(); err != nil {
		return err
	}
	alarm := time.NewTimer(0)
	defer alarm.Stop()
	for {
		select {
		case <-p.work:
		case <-alarm.C:
		case <-p.ctx.Done():
			return errStale
		}
		r, err := p.beginRound()
		if err != nil {
			return err
		}
		if err := p.store(r); err != nil {
			return err
		}
		alarm.Reset(p.endRound(r))
	}
}

func (p *partition) end(why error) {
	p.drop(why)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.forgetPending()
	p.wakePolls()
}

// round is what one round has to do.
type round struct {
	changes     sharestate.State
	changed     bool
	compare     bool
	leaderEpoch int32 // in which the partition goes on
}

// beginRound expires locks, and takes the changes. It drops a partition that has nothing to do, or has had another leader.
func (p *partition) beginRound() (round, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.begun++
	p.refresh()
	leadership := p.replica.Leadership()
	if leadership.Term != p.term || p.isIdle() {
		p.drop(errStale) // while mu is held, so that nobody acquires a record of an idle partition
	}
	if p.ctx.Err() != nil {
		return round{}, errStale
	}
	r := round{changed: p.window.Changed(), compare: p.compare, leaderEpoch: p.leaderEpoch}
	r.changes = p.window.Changes()
	p.compare = false
	if leadership.Leads {
		r.leaderEpoch = leadership.Epoch
	}
	return r, nil
}

// isIdle reports whether nothing would be lost without the partition, and no consumer has asked for a while. mu is held.
func (p *partition) isIdle() bool {
	if p.archiving || p.window.Changed() || len(p.polls) > 0 || time.Since(p.used) < idleTime {
		return false
	}
	_, locked := p.window.Deadline()
	return !locked
}

// endRound confirms the acknowledgements of a round, and returns the time until the next one is due.
func (p *partition) endRound(r round) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended == 0 || r.compare || r.leaderEpoch != p.leaderEpoch {
		p.wakePolls()
	}
	p.leaderEpoch = r.leaderEpoch
	p.ended = p.begun
	close(p.roundEnd)
	p.roundEnd = make(chan struct{})

	if dead := p.window.Dead(); dead != nil && !p.archiving {
		p.archiving = true
		p.m.running.Go(func() { p.sendDeadLetters(dead) })
	}

	p.alarmMs = p.stored.confirmedMs + idleTime.Milliseconds()
	if expiryMs, locked := p.window.Deadline(); locked {
		p.alarmMs = min(p.alarmMs, expiryMs)
	}
	return time.Duration(p.alarmMs-p.m.clock.MonotonicMs()) * time.Millisecond
}

// refresh brings the window up to the settings and the time. mu is held.
func (p *partition) refresh() {
	p.window.Rules = p.settings().Rules
	if p.window.Expire(p.m.clock.MonotonicMs()) {
		p.work.Wake(nil)
		p.wakePolls()
	}
}

// change calls f if the partition is loaded. If f returns true, a round begins, and long polls look for records.
func (p *partition) change(f func(*flight.Window) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.window == nil {
		return
	}
	p.refresh()
	if f(p.window) {
		p.work.Wake(nil)
		p.wakePolls()
	}
}

// mayServe reports whether a session may acquire records now. If not, the polls are woken when it may.
func (p *partition) mayServe(src *source) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := src.checked.Load()
	if c == nil || c.p != p {
		c = &check{p: p, round: 1}
		if p.window != nil { // otherwise the state is being read right now
			c.round = p.requestComparison()
		}
		src.checked.Store(c)
	}
	if p.replica.Leadership().Epoch != p.leaderEpoch {
		p.work.Wake(nil)
		return false
	}
	return p.ended >= max(c.round, p.servesAfter)
}

// requestComparison has the state compared with the coordinator's, and returns the round that does it. mu is held.
func (p *partition) requestComparison() int64 {
	p.compare = true
	p.work.Wake(nil)
	return p.begun + 1
}

func (p *partition) wakePolls() {
	for w := range p.polls {
		w.Wake(nil)
	}
}

func (p *partition) watch(w replica.Waiter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.polls[w] == nil {
		p.polls[w] = new(replica.Watch)
	}
	p.replica.AddWaiter(p.polls[w], w)
	if p.ctx.Err() != nil {
		w.Wake(nil)
	}
}

// unwatch does nothing if p is nil.
func (p *partition) unwatch(w replica.Waiter) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if watch := p.polls[w]; watch != nil {
		watch.Stop()
	}
	delete(p.polls, w)
	p.used = time.Now()
}
