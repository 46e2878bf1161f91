package replica

import (
	"fmt"

	"gregor/internal/log"
)

// A log has a hole if the operator has removed segments. As a follower it asks for the first missing record, so the leader does not
// take it into the ISR. It gives up the records after the hole only when the leader has answered. The metadata is not enough: after
// the stop of a cluster it may name a leader that never comes back, and the operator may have removed the same segments everywhere.

// positionAtHole returns the position that the log will have after truncateAtHole.
func (f *follower) positionAtHole(l *log.Log, h log.Hole) position {
	end := endAtHole(l, h)
	return position{end, l.EpochForOffset(end - 1), min(end, l.StartOffset()), f.dir}
}

// endAtHole returns where the log will end after truncateAtHole. Without its first local segment a log with a remote part ends at its
// start. If it asked for the first missing record, it would append that after a gap, and take its remote records for local ones.
func endAtHole(l *log.Log, h log.Hole) int64 {
	if h.From < l.LocalStartOffset() {
		return min(h.From, l.StartOffset())
	}
	return h.From
}

// truncateAtHole sets the records after a hole aside, if the log has one.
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

// skipHole is called when the leader no longer has the first record of a hole. If it has none of them, nothing needs to be copied.
func (f *follower) skipHole(l *log.Log, leaderStart int64) error {
	h, found := l.Hole()
	if !found || leaderStart <= endAtHole(l, h) {
		return nil
	}
	if leaderStart < h.To {
		return f.truncateAtHole(l)
	}
	if err := l.SetStartOffset(leaderStart); err != nil {
		return err
	}
	return l.ForgetHole()
}

// acceptHole is called for a replica that begins to lead. Its log is the partition's from now on.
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
