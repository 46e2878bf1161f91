package replica

import (
	"errors"
	"fmt"

	"gregor/internal/storage/log"
	"gregor/internal/storage/replica/fetcher"
)

// A log has a hole if the operator has removed segment files. A follower with a hole fetches from
// the first missing offset, so the leader does not add it to the ISR before the hole is filled. The
// records after the hole stay in place.
//
// The records after the hole are set aside and fetched again only if a response shows that the
// leader's records do not fit into the hole. A leader in the metadata is not reason enough: after a
// cluster stop that leader may never return, and the operator may have removed the same segments on
// every broker.

// fillHole writes fetched records into the hole of the log. If they do not fit, it truncates the
// log at the hole.
func (f *follower) fillHole(l *log.Log, records []byte, highWatermark, leaderStart int64) error {
	err := l.FillHole(records, f.epoch)
	if err == nil {
		err = l.SkipMissing(leaderStart)
	}
	// A fetch at the high watermark would bring the replica into the ISR although it still lacks
	// the removed segments.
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

// leaveHoleToTier handles a log with missing segments whose next missing record the leader has only
// in the remote tier. It tries to keep the local records after the missing range, and returns false
// if the whole log must be replaced instead.
func (f *follower) leaveHoleToTier(at fetcher.TierStart, state log.RemoteState) (done bool, err error) {
	l, release, err := f.lockLog()
	if err != nil {
		return false, err
	}
	defer release()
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

// acceptHole gives up the missing records of a replica that becomes the leader. A leader's log
// defines the partition, so the hole can no longer be filled.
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
