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

// storedState is what a partition knows about its state at the share coordinator.
type storedState struct {
	epoch       int32
	startOffset int64
	confirmedMs int64 // when the coordinator last agreed, by the monotonic clock
}

// batchesPerWrite limits the work of one request in the coordinator's event loop. So many batches take 100 KB.
const batchesPerWrite = 5000

// ask sends an event to the coordinator until it answers. The locks of the records outlast a change of coordinators.
func (p *partition) ask(op sharestate.Op, leaderEpoch int32, s sharestate.State) (sharestate.State, error) {
	s.StateEpoch = p.stored.epoch
	s.LeaderEpoch = leaderEpoch
	r := p.m.State(p.ctx, sharestate.Event{Op: op, Key: p.key, State: s})
	switch {
	case r.Err == nil:
		p.stored.confirmedMs = p.m.clock.MonotonicMs()
		return r.State, nil
	case r.Err == kerr.FencedLeaderEpoch && p.replica.Leadership().Epoch > leaderEpoch: // this broker may lead again
		return s, errStale
	case r.Err == kerr.FencedLeaderEpoch:
		return s, replica.ErrNotLeader
	case r.Err == kerr.FencedStateEpoch, p.ctx.Err() != nil, r.Err == kerr.InvalidRequest && p.window != nil:
		return s, errStale
	case r.Err == kerr.InvalidRequest, r.Err == kerr.UnknownTopicOrPartition: // the group has not got the partition, or no longer has it
		return s, flight.Refusal{Err: kerr.UnknownTopicOrPartition, Text: r.Text}
	}
	p.noteBlocked("the share coordinator refuses its state: " + r.Err.Message + ": " + r.Text)
	if p.mayLog("refused state") {
		p.logger().Error("the share coordinator refuses the state of a partition, so its records are not delivered", "error", r.Err.Message, "reason", r.Text)
	}
	return s, flight.Refusal{Err: kerr.UnknownServerError, Text: r.Text}
}

// load reads the state. The start of a new partition is stored before any delivery: otherwise the next leader would choose a later one.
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

// firstOffset returns where share.auto.offset.reset lets a new partition start.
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
	if err != nil && ctx.Err() != nil { // the next request tries again
		return 0, errStale
	}
	if err == nil && found.Offset < 0 {
		found, err = p.replica.ListOffset(request.Latest, isolation, replica.NoEpoch)
	}
	if errors.Is(err, replica.ErrOffsetNotAvailable) { // a new leader; share consumers retry after this error, but not after that one
		err = replica.ErrNotLeader
	}
	return found.Offset, err
}

// store does the part of a round that needs the coordinator.
//
// A comparison has two steps. The summary shows a reset, a deletion, and most states of a group that was created again. If such a state
// happens to have the same epoch and start, the coordinator refuses the write, even an empty one, because no leader has read that state.
// The summary comes first because Apache Kafka's coordinator would accept the write.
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

// compareSummary returns errStale if the coordinator has another state epoch or start offset, or no state.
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

// write stores changes, with at least one request. If only the first requests succeed, no acknowledgement is confirmed, and what they
// have stored is still true.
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

// continueIn tells the coordinator a new leader epoch of this broker. It returns an error unless the window, with its locks and counts,
// is still the truth.
//
// Another broker may have led in an epoch that this replica never saw. But a leader reads the state before it delivers or stores
// anything, and that read fences all earlier epochs. So if the read in the old epoch succeeds, no other leader has acted so far. After
// the read in the new epoch, no leader of an epoch in between can store anything. If one has done so between the two reads, they differ,
// and what it stored wins.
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
