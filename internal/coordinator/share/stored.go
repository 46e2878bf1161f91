package share

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/coordinator/share/flight"
	"gregor/internal/coordinator/sharestate"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"
)

// storedState is a share partition's copy of the epoch and start offset that the share coordinator
// has stored.
type storedState struct {
	epoch       int32
	startOffset int64
	confirmedMs int64 // time of the last successful request, by the monotonic clock
}

// batchesPerWrite limits the state batches in one write to about 100 KB, so that the write does not
// hold up the coordinator's event loop.
const batchesPerWrite = 5000

// ask sends a request to the share coordinator, and translates its error. It retries while the
// coordinator is unavailable, so that consumers keep their acquired records during a coordinator
// failover.
func (p *partition) ask(op sharestate.Op, leaderEpoch int32, s sharestate.State) (sharestate.State, error) {
	s.StateEpoch = p.stored.epoch
	s.LeaderEpoch = leaderEpoch
	r := p.m.State(p.ctx, sharestate.Event{Op: op, Key: p.key, State: s})
	switch {
	case r.Err == nil:
		p.stored.confirmedMs = p.m.clock.MonotonicMs()
		return r.State, nil
	case r.Err == kerr.FencedLeaderEpoch && p.replica.Leadership().Epoch > leaderEpoch:
		// The request had an old leader epoch, but this broker may still be the leader in the new
		// epoch. So return errStale, which makes the next request load the share partition again,
		// rather than ErrNotLeader.
		return s, errStale
	case r.Err == kerr.FencedLeaderEpoch:
		return s, replica.ErrNotLeader
	case r.Err == kerr.FencedStateEpoch, p.ctx.Err() != nil, r.Err == kerr.InvalidRequest && p.window != nil:
		return s, errStale
	case r.Err == kerr.InvalidRequest, r.Err == kerr.UnknownTopicOrPartition:
		// The state is not initialized yet, or was deleted.
		return s, flight.Refusal{Err: kerr.UnknownTopicOrPartition, Text: r.Text}
	}
	p.noteBlocked("the share coordinator refuses its state: " + r.Err.Message + ": " + r.Text)
	if p.mayLog("refused state") {
		p.logger().Error("the share coordinator refuses the state of a partition, so its records are not delivered",
			"error", r.Err.Message, "reason", r.Text)
	}
	return s, flight.Refusal{Err: kerr.UnknownServerError, Text: r.Text}
}

// load reads the partition's state from the share coordinator, and rebuilds the in-memory state of
// the in-flight records from it.
func (p *partition) load() error {
	s, err := p.ask(sharestate.Read, p.leaderEpoch, sharestate.State{})
	if err != nil {
		return err
	}
	p.stored.epoch = s.StateEpoch
	p.stored.startOffset = s.StartOffset
	if s.StartOffset < 0 {
		s.StartOffset, err = p.firstOffset()
		if err != nil {
			return err
		}
		// Store the start offset before delivering anything. Otherwise the next leader would
		// evaluate share.auto.offset.reset again, choose a later offset, and skip records that were
		// never acknowledged.
		if err := p.write(sharestate.State{StartOffset: s.StartOffset}); err != nil {
			return err
		}
	}
	p.clearBlocked()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window = flight.New(s.StartOffset, s.Batches)
	return nil
}

// firstOffset returns the start offset of a new share partition, according to
// share.auto.offset.reset.
func (p *partition) firstOffset() (int64, error) {
	s := p.settings()
	isolation := replica.ReadUncommitted
	timestamp := int64(request.Latest)
	if s.ReadCommitted {
		isolation = replica.ReadCommitted
	}
	if s.Earliest {
		timestamp = request.Earliest
	} else if s.Back > 0 {
		timestamp = max(time.Now().Add(-s.Back).UnixMilli(), 0)
	}
	ctx, cancel := context.WithTimeout(p.ctx, remoteTimeout)
	defer cancel()
	found, err := p.replica.ListOffsetWaiting(ctx, timestamp, isolation, replica.NoEpoch)
	// The lookup has timed out or was cancelled. With errStale, the next request loads the share
	// partition again.
	if err != nil && ctx.Err() != nil {
		return 0, errStale
	}
	if err == nil && found.Offset < 0 {
		found, err = p.replica.ListOffset(request.Latest, isolation, replica.NoEpoch)
	}
	// A new leader does not know its high watermark yet. Share consumers do not retry
	// OFFSET_NOT_AVAILABLE, so return an error that they do retry.
	if errors.Is(err, replica.ErrOffsetNotAvailable) {
		err = replica.ErrNotLeader
	}
	return found.Offset, err
}

// store writes the partition's pending changes to the share coordinator. When necessary, it also
// checks that the coordinator's state has not been replaced since this leader loaded it. The check
// takes two requests:
//
//  1. It reads the state epoch and the start offset. That detects an offset reset, a deleted group,
//     and most recreated groups.
//  2. It writes, even if nothing has changed. That detects a recreated group with the same epoch
//     and start offset, because gregor's coordinator refuses writes to a state that no leader has
//     loaded yet.
//
// The read must come first, because Apache Kafka's coordinator would apply the write to the
// replaced state.
func (p *partition) store(r round) error {
	isNewEpoch := r.leaderEpoch != p.leaderEpoch
	isOverdue := p.m.clock.MonotonicMs()-p.stored.confirmedMs >= idleTime.Milliseconds()
	if r.compare || isNewEpoch || isOverdue {
		if err := p.compareSummary(); err != nil {
			return err
		}
	}
	if r.compare || isNewEpoch || r.changed {
		if err := p.write(r.changes); err != nil {
			return err
		}
	}
	if isNewEpoch {
		return p.continueIn(r.leaderEpoch)
	}
	return nil
}

// compareSummary checks that the share coordinator still has the state epoch and start offset in
// p.stored. It returns errStale if they differ, or if the state is gone.
func (p *partition) compareSummary() error {
	s, err := p.ask(sharestate.Summarize, p.leaderEpoch, sharestate.State{})
	if err != nil {
		return err
	}
	if s.StateEpoch != p.stored.epoch || s.StartOffset != p.stored.startOffset {
		return errStale
	}
	return nil
}

// write stores state changes at the share coordinator, in several requests if they are large. It
// sends a request even if there are no changes.
//
// A failure halfway is safe. No consumer has been told yet that its acknowledgement succeeded, and
// each stored batch is valid without the others.
func (p *partition) write(changes sharestate.State) error {
	rest := changes.Batches
	for {
		n := min(len(rest), batchesPerWrite)
		changes.Batches = rest[:n]
		rest = rest[n:]
		if _, err := p.ask(sharestate.Write, p.leaderEpoch, changes); err != nil {
			return err
		}
		if len(rest) == 0 {
			p.stored.startOffset = changes.StartOffset
			return nil
		}
	}
}

// continueIn tells the share coordinator that this broker now leads the partition in a newer epoch.
// It returns nil if the acquisition locks and delivery counts in memory are still valid. Otherwise
// the partition must be loaded again.
//
// The state in memory is invalid if another broker, B, has acted as the leader in an epoch between
// the old and the new one. Every leader reads the stored state before it acts, and that read fences
// all earlier epochs. So continueIn detects B in three steps:
//
//  1. It reads in the old epoch. This fails if B has already acted.
//  2. It reads in the new epoch. This fences B.
//  3. It compares the results, which differ if B stored something between the two reads.
func (p *partition) continueIn(leaderEpoch int32) error {
	before, err := p.ask(sharestate.Read, p.leaderEpoch, sharestate.State{})
	if err != nil {
		return err
	}
	after, err := p.ask(sharestate.Read, leaderEpoch, sharestate.State{})
	if err != nil {
		return err
	}
	if after.StateEpoch != p.stored.epoch || after.StartOffset != p.stored.startOffset || !slices.Equal(after.Batches, before.Batches) {
		return errStale
	}
	return nil
}
