package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica/fetcher"
)

// A follower does not copy records that exist only in the remote tier (KIP-405). It empties its
// log, loads the leader epochs and the producer state from the remote segment before the leader's
// local log start, and fetches from the end of that segment. The object store is read in the
// background, because the fetcher has other partitions to serve.

const (
	// tierStartsAtOnce limits how many follower replicas of a broker download leader epochs and
	// producer state from the object store at the same time.
	tierStartsAtOnce = 16
	// tierStartTimeout limits one follower's download of its state from the object store, so that a
	// hung request does not block the queued followers forever.
	tierStartTimeout = time.Minute
)

// tierStarts queues the followers that need to read their state from the object store. Its worker
// goroutines exit when the queue is empty. No other lock is taken while mu is held.
type tierStarts struct {
	mu      sync.Mutex
	waiting []func()
	workers int
}

// StartAfterTier resets the follower's log, so that it continues at the end of a remote segment. It
// works in the background, and passes the result to the done callback. In simulations
// (Options.Inline) it works synchronously.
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
		// After Close, this starts no worker. That is harmless, because no fetcher is left to wait
		// for the job.
		m.ticker.run(q.work)
	}
}

func (q *tierStarts) work() {
	for job := q.next(); job != nil; job = q.next() {
		job()
	}
}

// next removes and returns the oldest job. If the queue is empty, it returns nil, and the calling
// worker must exit.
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

// continueAfter resets the log, so that it continues at the end of a remote segment. It first
// downloads the leader epochs and producer state for that offset, without holding a lock. If the
// replica's role has changed meanwhile, it leaves the log alone and returns errRoleEnded.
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
		err = verifyRemoteCopies(ctx, tier, l, at, &state)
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

// ErrCopyLost means that the object store has lost records, so that a retry will not help. A
// follower then fetches all records that the leader still has on disk.
var ErrCopyLost = errors.New("the store has lost records")

// verifyRemoteCopies checks that the object store contains the records that this follower will not
// keep locally:
//   - Records on the leader's disk that the follower is about to skip. If the store lacks any, the
//     result is ErrCopyLost, and the follower must fetch them after all. Otherwise they would be
//     lost when a reassignment removes the other replicas.
//   - Records that the follower is about to drop from its own log. If the store lacks any,
//     state.LacksBelow is raised, so that the records are moved aside instead of being deleted.
func verifyRemoteCopies(ctx context.Context, tier Tier, l *log.Log, at fetcher.TierStart, state *log.RemoteState) error {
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

// errTierGivenUp means that the leader and this follower disagree about tiered storage. The leader
// has records in the remote tier. But according to this broker's metadata, the topic has disabled
// tiering and deletes its remote records. The follower must not continue: it would drop those
// records at once, and its log would start above the leader's.
var errTierGivenUp = errors.New("the leader has remote records, but the topic's settings on this broker give them up")

// replaceLog empties the follower's local log, and makes it continue at the end of a remote
// segment. The dropped records match the leader's, so they should be in the remote tier, or below
// the leader's log start. Two kinds of records are moved aside instead of being deleted:
//   - All local records, if the remote tier lacks some of them.
//   - Records after a gap in the local log, which were never compared with the leader's.
//
// The remote segment may end with records that were lost in an unclean election. The leader then
// answers the next fetch with a diverging epoch, and shortenRemotePart moves the log end back.
func (f *follower) replaceLog(state log.RemoteState) error {
	l, held, err := f.lockLog()
	if err != nil {
		return err
	}
	defer held.release()
	if t := l.Config().Tiering; !t.Enabled && t.DeleteOnDisable {
		return errTierGivenUp
	}
	if err := f.truncateAtHole(l); err != nil {
		return err
	}
	end := l.EndOffset()
	if state.LacksBelow > max(state.Start, l.LocalStartOffset()) {
		reason := fmt.Sprintf("neither broker %d, the leader, nor the remote tier had the record at offset %d",
			f.leader, state.LacksBelow-1)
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

// shortenRemotePart moves a follower's log end back to an offset inside the last remote segment. It
// is called when the leader has different records from that offset on.
//
// An ordinary truncation would empty the log. The follower would then start over at the end of the
// same remote segment, and diverge again, forever.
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

// SkipsCopiedRecords reports whether the follower begins at the first record that is not in the
// remote tier, even if the leader has earlier records on its disk (KIP-1023). This applies only to
// an empty log.
func (f *follower) SkipsCopiedRecords(at fetcher.Position) bool {
	m := f.p.manager
	c := f.p.config.Load().Log
	return at.Start == at.Offset && m.o.Tier != nil && c != nil &&
		c.Tiering.Enabled && m.fetching().FromLastTiered && !f.skipsNothing.Load()
}

// mayHaveLastCopies reports whether a log may contain records that the other replicas have already
// offloaded to the object store. If the store has lost those records, this log is their last copy.
func (m *Manager) mayHaveLastCopies(l *log.Log) bool {
	return m.o.Tier != nil && l.Config().Tiering.Enabled && l.EndOffset() > l.LocalStartOffset()
}

// deleteOnceCopied takes a log out of service. Its files are deleted later, once its uploaded
// segments have been found in the object store.
func (m *Manager) deleteOnceCopied(name ident.TopicPartition) error {
	defer m.reviewSetAside()
	return m.o.Dirs.SetAside(name, logdirs.ReasonAwaitsCopies)
}

// setLastCopiesAside handles the tiered logs of replicas that were reassigned to other brokers. It
// takes these logs out of service, but keeps their files until their records have been found in the
// object store. It returns the names of all other logs, which can be deleted at once.
func (m *Manager) setLastCopiesAside(removed []ident.TopicPartition) (others []ident.TopicPartition) {
	for _, name := range removed {
		l := m.o.Dirs.Get(name.Topic, name.Partition)
		if l == nil || !m.mayHaveLastCopies(l) || m.current.Load().TopicByID(l.TopicID()) == nil {
			others = append(others, name)
		} else if err := m.deleteOnceCopied(name); err != nil {
			m.logger.Error("cannot delete logs", "error", err.Error())
		}
	}
	return others
}
