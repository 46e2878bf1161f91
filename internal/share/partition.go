package share

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/sharestate"
	"gregor/internal/replica"
	"gregor/internal/share/flight"
)

// partition is a share partition in one leader epoch. Its goroutine works in rounds: each stores all that has changed with one write.
type partition struct {
	m           *Manager
	key         sharestate.Key
	replica     *replica.Partition
	leaderEpoch int32
	ctx         context.Context // ends when the partition is dropped
	drop        context.CancelCauseFunc
	work        waker
	stored      sharestate.State // what the coordinator has, without the batches; only for the goroutine

	mu           sync.Mutex
	window       *flight.Window // nil until it is loaded
	begun, ended int64          // rounds
	roundEnd     chan struct{}  // closed at the end of the next round
	compare      bool           // the next round compares the state with the coordinator's
	archiving    bool           // records are on their way to the dead-letter queue
	alarmMs      int64          // when the goroutine wakes by itself, by the monotonic clock
	used         time.Time
	polls        map[waker]struct{}
}

// errStale drops a partition that the next request loads again.
var errStale = errors.New("the share partition must be loaded again")

// idleTime is how long a partition without consumers stays in memory.
const idleTime = time.Minute

func newPartition(m *Manager, key sharestate.Key, r *replica.Partition, epoch int32) *partition {
	p := &partition{m: m, key: key, replica: r, leaderEpoch: epoch, work: make(waker, 1), roundEnd: make(chan struct{}), used: time.Now(), polls: map[waker]struct{}{}}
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
		if err := p.round(); err != nil {
			return err
		}
		alarm.Reset(p.setAlarm())
	}
}

func (p *partition) end(why error) {
	p.drop(why)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wakePolls()
}

// ask sends an event to the coordinator until it answers. The locks of the records outlast a change of coordinators.
func (p *partition) ask(op sharestate.Op, s sharestate.State) (sharestate.State, error) {
	s.StateEpoch, s.LeaderEpoch = p.stored.StateEpoch, p.leaderEpoch
	r := p.m.State(p.ctx, sharestate.Event{Op: op, Key: p.key, State: s})
	switch {
	case r.Err == nil:
		return r.State, nil
	case r.Err == kerr.FencedLeaderEpoch:
		return s, replica.ErrNotLeader
	case r.Err == kerr.FencedStateEpoch, p.ctx.Err() != nil, r.Err == kerr.InvalidRequest && p.window != nil:
		return s, errStale
	case r.Err == kerr.InvalidRequest, r.Err == kerr.UnknownTopicOrPartition: // the group has not got the partition, or no longer has it
		return s, flight.Refusal{Err: kerr.UnknownTopicOrPartition, Text: r.Text}
	}
	p.logger().Error("the share coordinator refuses the state of a partition, so its records are not delivered", "error", r.Err.Message, "reason", r.Text)
	return s, flight.Refusal{Err: kerr.UnknownServerError, Text: r.Text}
}

// load reads the state. The start of a new partition is stored before any delivery: otherwise the next leader would choose a later one.
func (p *partition) load() (err error) {
	if p.stored, err = p.ask(sharestate.Read, sharestate.State{}); err != nil {
		return err
	}
	if p.stored.StartOffset < 0 {
		if p.stored.StartOffset, err = p.firstOffset(); err != nil {
			return err
		}
		if _, err = p.ask(sharestate.Write, sharestate.State{StartOffset: p.stored.StartOffset}); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window, p.stored.Batches = flight.New(p.stored.StartOffset, p.stored.Batches), nil
	return nil
}

func (p *partition) firstOffset() (int64, error) {
	s, isolation, timestamp := p.settings(), replica.ReadUncommitted, replica.LatestTimestamp
	if s.ReadCommitted {
		isolation = replica.ReadCommitted
	}
	if s.Earliest {
		timestamp = replica.EarliestTimestamp
	} else if s.Back > 0 {
		timestamp = max(time.Now().Add(-s.Back).UnixMilli(), 0)
	}
	found, err := p.replica.ListOffset(timestamp, isolation, p.leaderEpoch)
	if err == nil && found.Offset < 0 {
		found, err = p.replica.ListOffset(replica.LatestTimestamp, isolation, p.leaderEpoch)
	}
	if errors.Is(err, replica.ErrOffsetNotAvailable) { // a new leader; share consumers retry after this error, but not after that one
		err = replica.ErrNotLeader
	}
	return found.Offset, err
}

// round expires locks, and stores the changes.
func (p *partition) round() error {
	p.mu.Lock()
	p.begun++
	p.refresh()
	compare, changed, changes := p.compare, p.window.Changed(), p.window.Changes()
	p.compare = false
	p.mu.Unlock()

	if compare {
		if s, err := p.ask(sharestate.Read, sharestate.State{}); err != nil || s.StateEpoch != p.stored.StateEpoch || s.StartOffset != p.stored.StartOffset {
			return cmp.Or(err, errStale)
		}
	}
	if changed {
		if _, err := p.ask(sharestate.Write, changes); err != nil {
			return err
		}
		p.stored.StartOffset = changes.StartOffset
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.roundEnd)
	if p.ended, p.roundEnd = p.begun, make(chan struct{}); compare {
		p.wakePolls()
	}
	if dead := p.window.Dead(); dead != nil && !p.archiving {
		p.archiving = true
		p.m.running.Go(func() { p.sendDeadLetters(dead) })
	}
	return nil
}

// setAlarm returns the time until the next lock expires. It drops a partition that has nothing to do.
func (p *partition) setAlarm() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	atMs, locked := p.window.Deadline()
	nowMs := p.m.clock.MonotonicMs()
	p.alarmMs = atMs
	if !locked {
		p.alarmMs = nowMs + idleTime.Milliseconds()
	}
	_, epoch := p.replica.Leader()
	if epoch != p.leaderEpoch || !locked && !p.archiving && !p.window.Changed() && len(p.polls) == 0 && time.Since(p.used) >= idleTime {
		p.drop(errStale)
	}
	return time.Duration(p.alarmMs-nowMs) * time.Millisecond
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
	if p.refresh(); f(p.window) {
		p.work.Wake(nil)
		p.wakePolls()
	}
}

// isCheckedFor reports whether the partition may serve a session. If not, it wakes the polls when it may.
func (p *partition) isCheckedFor(src *source) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := src.checked.Load()
	if c == nil || c.p != p {
		c, p.compare = &check{p, p.begun + 1}, true
		src.checked.Store(c)
		p.work.Wake(nil)
	}
	return p.ended >= c.round
}

func (p *partition) wakePolls() {
	for w := range p.polls {
		w.Wake(nil)
	}
}

func (p *partition) watch(w waker) {
	p.replica.AddWaiter(w)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.polls[w] = struct{}{}; p.ctx.Err() != nil {
		w.Wake(nil)
	}
}

// unwatch does nothing if p is nil.
func (p *partition) unwatch(w waker) {
	if p == nil {
		return
	}
	p.replica.RemoveWaiter(w)
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.polls, w)
	p.used = time.Now()
}
