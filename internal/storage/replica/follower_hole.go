package replica

import (
	"errors"
	"fmt"

	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// A log has a hole if the operator has removed segment files. A follower with a hole fetches from
// the first missing offset, so the leader does not add it to the ISR before the hole is filled.
//
// The follower keeps the records after the hole, because it may be unable to fetch them again. For
// example, the leader may never return after a stop of the whole cluster, or the operator may have
// removed the same segments on every broker.
//
// A fetch response may show that the leader's records do not fit into the hole. Only then does the
// follower move the later records out of its log, and fetch them again.

// fillHole writes fetched records into the gap that removed segment files have left in the log. If
// the leader's records do not fit into the gap, it truncates the log where the gap begins.
func (f *follower) fillHole(l *log.Log, records []byte, highWatermark, leaderStart int64, patience fetcher.Patience) error {
	if patience != fetcher.WaitForAll {
		// An answer that changes nothing must not take the partition out of the fetch session. Its
		// return would bring the same answer again at once, for example under a throttle.
		if next, _, found := l.NextMissing(); found && len(records) == 0 && leaderStart <= next && next < highWatermark {
			return nil
		}
		return fetcher.ErrMustWait
	}
	err := l.FillHole(records, f.epoch)
	if err == nil {
		err = l.SkipMissing(leaderStart)
	}
	// The next fetch would start at the first missing offset. If that is at or above the high
	// watermark, the leader would add this follower to the ISR despite the gap. In that case,
	// truncate the log at the gap, and fetch the later records again too.
	if next, _, found := l.NextMissing(); err == nil && found && next >= highWatermark {
		err = fmt.Errorf("%w: the leader has committed only the records below offset %d", log.ErrNoFit, highWatermark)
	}
	if !errors.Is(err, log.ErrNoFit) {
		return err
	}
	f.p.manager.logger.Info("cannot copy only the removed segments; copying the later ones too",
		"topic", f.p.topic, "partition", f.p.index, "cause", err.Error())
	return f.truncateAtHole(l)
}

// leaveHoleToTier handles a gap in the follower's log whose records the leader has only in remote
// storage. The follower tries to rely on the remote copies too, and to keep its local records after
// the gap. The result is false if the whole local log must be replaced instead.
func (f *follower) leaveHoleToTier(at fetcher.TierStart, state log.RemoteState) (done bool, err error) {
	l, held, err := f.lockLog()
	if err != nil {
		return false, err
	}
	defer held.release()
	if !l.Config().Tiering.Enabled || state.LacksBelow > state.Start {
		return false, nil
	}
	return l.LeaveMissingToTier(at.Offset)
}

// truncateAtHole truncates a log that has missing segments at its first missing offset. The later
// records are kept in a -stray directory.
func (f *follower) truncateAtHole(l *log.Log) error {
	h, found := l.Hole()
	if !found {
		return nil
	}
	reason := fmt.Sprintf("segments before these records were removed, so the replica was copied again from broker %d", f.leader)
	if err := l.TruncateAndKeep(h.From, reason); err != nil {
		return err
	}
	return l.ForgetHole()
}

// acceptHole is called when a replica becomes the leader. If segment files were removed from its
// log, it stops trying to get those records back, because a leader has nobody to fetch them from.
func (p *Partition) acceptHole(m *Manager, l *log.Log) {
	h, found := l.Hole()
	if !found {
		return
	}
	m.logger.Warn("a replica leads although segments of its log were removed; consumers do not get those records",
		"topic", p.topic, "partition", p.index, "from", h.From, "to", h.To)
	if err := l.ForgetHole(); err != nil {
		m.logger.Warn("cannot remove a file; the replica is copied again when it follows", "dir", l.Dir(), "error", err.Error())
	}
}
