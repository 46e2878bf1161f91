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

// partition is a share partition in memory. It is dropped when this broker loses the leadership,
// the stored state is replaced, or it is idle. Its goroutine works in numbered rounds: each round
// stores all changes since the previous round at the share coordinator.
type partition struct {
	m       *Manager
	key     sharestate.Key
	replica *replica.Partition
	term    int             // the replica's Leadership.Term when this struct was created
	ctx     context.Context // ends when the partition is dropped
	drop    context.CancelCauseFunc
	work    waker
	stored  storedState // used only by the partition's goroutine

	mu sync.Mutex
	// leaderEpoch is the leader epoch that the share coordinator knows. Only the partition's
	// goroutine writes it.
	leaderEpoch int32
	window      *flight.Window // nil until the state is loaded
	// begun and ended count the iterations of partition.run that have begun and ended.
	begun, ended int64
	// roundEnd is closed when partition.run next finishes storing changes.
	roundEnd chan struct{}
	// compare asks the partition's goroutine to check that the state at the share coordinator was
	// not reset or deleted.
	compare bool
	// servesAfter is the number of iterations that partition.run must have finished before
	// consumers may acquire records. It is raised to pause consumers until run has compared the
	// state in memory with the share coordinator's.
	servesAfter int64
	archiving   bool // records are on their way to the dead-letter queue
	// alarmMs is when the timer next wakes the partition's goroutine, by the monotonic clock.
	alarmMs     int64
	used        time.Time
	polls       map[replica.Waiter]*replica.Watch // the waiting fetches and share sessions to wake after a change
	stopPending func() bool                       // cancels the notification that wakeAfter has registered; may be nil

	remoteBytesUsed int // how much of the last remote read was used; see minRemoteBytes
}

// errStale is the reason for dropping a share partition that the next request should simply load
// again.
var errStale = errors.New("the share partition must be loaded again")

// idleTime has two uses. A share partition without consumers is dropped from memory after this
// time. A share partition with consumers that has stored nothing for this time checks that its
// state still matches the share coordinator's.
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

// run loads the state from the share coordinator, and then keeps storing changes there until the
// partition must be dropped. It returns the reason.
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
		// If the share coordinator fails to store the changes, drop the partition from memory by
		// returning. Continuing would not resend them, because beginRound has already marked them
		// as saved.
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

// round describes one iteration of partition.run: the changes to store at the share coordinator,
// and the checks to make there.
type round struct {
	changes     sharestate.State
	changed     bool
	compare     bool
	leaderEpoch int32 // the leader epoch that the share coordinator knows once this round is stored
}

// beginRound releases expired record locks, and collects the changes that must be stored at the
// share coordinator. It drops the partition if it is idle, or if this broker's leadership was
// interrupted.
func (p *partition) beginRound() (round, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.begun++
	p.refresh()
	leadership := p.replica.Leadership()
	if leadership.Term != p.term || p.isIdle() {
		// Drop the partition while p.mu is held, so that no consumer can acquire a record between
		// the check and the drop.
		p.drop(errStale)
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

// isIdle reports whether the partition has no locks or unsaved changes, and has been unused for
// idleTime. The caller must hold mu.
func (p *partition) isIdle() bool {
	if p.archiving || p.window.Changed() || len(p.polls) > 0 || time.Since(p.used) < idleTime {
		return false
	}
	_, locked := p.window.Deadline()
	return !locked
}

// endRound runs after the share coordinator has stored the changes in r. It wakes the requests that
// wait for these changes, and starts sending failed records to the dead-letter queue, if any are
// due. It returns how long the partition's goroutine may sleep.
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

// refresh applies the group's current settings to p.window, and releases expired record locks. The
// caller must hold mu.
func (p *partition) refresh() {
	p.window.Rules = p.settings().Rules
	if p.window.Expire(p.m.clock.MonotonicMs()) {
		p.work.Wake(nil)
		p.wakePolls()
	}
}

// change calls f on the in-flight records with mu held, unless the partition is still loading. If f
// reports a change, change wakes the long polls, and the goroutine that stores the state.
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

// mayServe reports whether the session of src may acquire records now. It returns false while the
// partition is loading its state, verifying it with the share coordinator, or registering a new
// leader epoch. endRound wakes the waiting fetches when that is done.
func (p *partition) mayServe(src *source) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := src.checked.Load()
	if c == nil || c.p != p {
		c = &check{p: p, round: 1}
		if p.window != nil { // state that is still being loaded is fresh, and needs no check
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

// requestComparison asks the partition's goroutine to verify that the state in memory still matches
// the share coordinator's. The check is done when p.ended reaches the returned number. The caller
// must hold mu.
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

// unwatch stops waking w. It does nothing if p is nil.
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
