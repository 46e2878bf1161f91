package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// A follower does not copy records that only the remote tier has (KIP-405). It empties its log, takes the leader epochs and the
// producers' state from the remote segment before the leader's local start, and fetches from the end of that segment. The fetcher asks
// the leader where that is (fetcher_ask.go). The store is read beside the fetcher, which has other partitions to serve.

const (
	// tierStartsAtOnce is how many followers of a broker read their state from the store at the same time.
	tierStartsAtOnce = 16
	// tierStartTimeout limits one attempt, so that a request that hangs does not keep the others waiting for ever.
	tierStartTimeout = time.Minute
)

// tierStarts is the queue of the followers that wait for the store. It has goroutines only while it has work. Its mutex is a leaf.
type tierStarts struct {
	mu      sync.Mutex
	waiting []func()
	workers int
}

// StartAfterTier has a follower continue after a remote segment, and calls done with the result on another goroutine. An Inline
// manager does it all before it returns.
func (f *follower) StartAfterTier(at fetcher.TierStart, done func(error)) {
	m := f.p.manager
	job := func() { done(f.continueAfter(m.ticker.ctx, at)) }
	if m.o.Inline {
		job()
		return
	}
	q := &m.tierStarts
	q.mu.Lock()
	q.waiting = append(q.waiting, func() { f.p.awaitDisk(job) })
	needsWorker := q.workers < tierStartsAtOnce
	if needsWorker {
		q.workers++
	}
	q.mu.Unlock()
	if needsWorker {
		m.ticker.run(q.work) // after Close nobody waits for the result
	}
}

func (q *tierStarts) work() {
	for job := q.next(); job != nil; job = q.next() {
		job()
	}
}

// next returns the oldest job, or nil, after which the worker must end.
func (q *tierStarts) next() func() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.waiting = nil
		q.workers--
		return nil
	}
	job := q.waiting[0]
	q.waiting = q.waiting[1:]
	return job
}

// continueAfter reads the state after a remote segment, and replaces the log with it. No lock is held while the store is asked, so the
// role can change meanwhile. The log is not touched before the whole state is there.
func (f *follower) continueAfter(ctx context.Context, at fetcher.TierStart) error {
	if !f.IsCurrent() || ctx.Err() != nil {
		return errRoleEnded
	}
	state, err := f.remoteState(ctx, at)
	if ctx.Err() != nil {
		return errRoleEnded
	}
	if err != nil {
		return err
	}
	if done, err := f.leaveHoleToTier(at, state); done || err != nil {
		return err
	}
	if err := f.replaceLog(state); err != nil {
		return err
	}
	f.tierOffset = at.Offset
	f.p.noteTiered()
	f.p.advanced()
	return nil
}

func (f *follower) remoteState(ctx context.Context, at fetcher.TierStart) (log.RemoteState, error) {
	tier, err := f.p.tier()
	if err != nil {
		return log.RemoteState{}, err
	}
	l := f.p.log.Load()
	if l == nil {
		return log.RemoteState{}, f.p.errorf(ErrStorage)
	}
	limited, cancel := context.WithTimeout(ctx, tierStartTimeout)
	defer cancel()
	state, err := tier.StateAt(limited, l, at.Offset-1, at.Epoch)
	if err == nil && state.End < at.Offset {
		err = fmt.Errorf("the segment for offset %d ends at %d", at.Offset-1, state.End)
	}
	if err == nil {
		err = lookAtCopies(ctx, tier, l, at, &state)
	}
	if errors.Is(err, ErrCopyLost) && at.Skipped > 0 {
		f.skipsNothing.Store(true)
	}
	if err != nil {
		return log.RemoteState{}, f.p.tierFailed(err)
	}
	state.Start = at.LogStart
	return state, nil
}

// ErrCopyLost says that asking the store again will not help. A follower then fetches all records that the leader still has.
var ErrCopyLost = errors.New("the store has lost records")

// lookAtCopies looks at the copies of the records that a follower is about to drop, and raises state.LacksBelow. It also looks at those of
// the leader's local records that it skips, because a reassignment may remove the other replicas as soon as this one is in sync.
func lookAtCopies(ctx context.Context, tier Tier, l *log.Log, at fetcher.TierStart, state *log.RemoteState) error {
	lost, err := tier.LostEnd(ctx, l, state.Epochs, at.Offset-at.Skipped, at.Offset)
	if err != nil {
		return err
	}
	if lost > 0 {
		return fmt.Errorf("%w that the leader still has, so this replica fetches them", ErrCopyLost)
	}
	lost, err = tier.LostEnd(ctx, l, l.Epochs(), max(at.LogStart, l.LocalStartOffset()), min(l.EndOffset(), state.End))
	state.LacksBelow = max(state.LacksBelow, lost)
	return err
}

// errTierGivenUp: this broker has older or newer settings than the leader. A log with them would give the remote part up at once, and
// its start would then be above the leader's.
var errTierGivenUp = errors.New("the leader has remote records, but the topic's settings on this broker give them up")

// replaceLog drops the local records. The leader has compared them with its own before it answered, so they should be in the remote
// tier, or below its log start. They are set aside if the remote tier lacks some of them, for example because somebody has removed
// segments of the leader before they were copied. So are the records after a hole, which were not compared.
//
// The segment may go on with records that an unclean election has lost. The next fetch names their epoch, so the leader has them
// truncated: see shortenRemotePart.
func (f *follower) replaceLog(state log.RemoteState) error {
	l, release, err := f.hold()
	if err != nil {
		return err
	}
	defer release()
	if t := l.Config().Tiering; !t.Enabled && t.DeleteOnDisable {
		return errTierGivenUp
	}
	if err := f.truncateAtHole(l); err != nil {
		return err
	}
	end := l.EndOffset()
	if state.LacksBelow > max(state.Start, l.LocalStartOffset()) {
		reason := fmt.Sprintf("neither broker %d, the leader, nor the remote tier had the record at offset %d", f.leader, state.LacksBelow-1)
		if err := l.TruncateAndKeep(l.StartOffset(), reason); err != nil {
			return err
		}
	}
	if err := l.ContinueAfter(state); err != nil {
		return fmt.Errorf("continuing after the remote records: %w", err)
	}
	f.p.manager.logger.Info("the next records of this replica are in the remote tier; continuing after them",
		"topic", f.p.topic, "partition", f.p.index, "log_end", end, "leader_start", state.Start, "local_start", state.End)
	return nil
}

// shortenRemotePart continues inside the remote segment after which a follower has just continued, because the leader has other records
// from that offset on. A truncation would empty the log, and the follower would then be sent to the same segment again, for ever.
func shortenRemotePart(l *log.Log, offset int64) error {
	state, err := l.RemoteState()
	if err != nil {
		return err
	}
	state, err = state.Before(offset)
	if err != nil {
		return err
	}
	return l.ContinueAfter(state)
}

// SkipsCopiedRecords reports whether the follower begins at the first record that is not in the remote tier, even if the leader has
// earlier ones on its disk (KIP-1023). Only an empty log does.
func (f *follower) SkipsCopiedRecords(at fetcher.Position) bool {
	m := f.p.manager
	c := f.p.config.Load().Log
	return at.Start == at.Offset && m.o.Tier != nil && c != nil && c.Tiering.Enabled && m.fetching().FromLastTiered && !f.skipsNothing.Load()
}

// mayHaveLastCopies reports whether the other replicas may have left some records of a log to the store.
func (m *Manager) mayHaveLastCopies(l *log.Log) bool {
	return m.o.Tier != nil && l.Config().Tiering.Enabled && l.EndOffset() > l.LocalStartOffset()
}

// deleteAfterLook removes a log, and keeps its files until the store has shown their copies.
func (m *Manager) deleteAfterLook(name log.Name) error {
	defer m.reviewSetAside()
	return m.o.Dirs.SetAside(name, log.ReasonAwaitsCopies)
}

// setLastCopiesAside takes the tiered logs of replicas that were moved away, and returns the other names.
func (m *Manager) setLastCopiesAside(removed []log.Name) (others []log.Name) {
	for _, name := range removed {
		l := m.o.Dirs.Get(name.Topic, name.Partition)
		if l == nil || !m.mayHaveLastCopies(l) || m.current.Load().TopicByID(l.TopicID()) == nil {
			others = append(others, name)
		} else if err := m.deleteAfterLook(name); err != nil {
			m.logger.Error("cannot delete logs", "error", err.Error())
		}
	}
	return others
}
