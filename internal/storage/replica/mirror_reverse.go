package replica

import (
	"errors"
	"fmt"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// A reversed topic's own records from the cut on are a second history, which the other cluster
// lacks. Each replica sets them aside by itself, before its first role after the reverse, which may
// be weeks later. A follower cannot leave it to its leader to find the divergence: a replica that
// was filled from a compacted log begins an epoch only at the first record that has survived, and
// an empty log has nothing to compare.
//
// An empty log matters too. If it kept an end beyond the cut, it could win an election as the most
// complete log, and the mirror would skip the source's records up to that offset.

// errHistoryIsRemote says that a replica cannot obey a reverse, however often it tries.
var errHistoryIsRemote = errors.New("are in tiered storage, and cannot be set aside")

// obeyReverse sets the second history aside, if the log may still have it. It reports whether the
// log is now known to have none. That is false for a partition that was never reversed.
func (p *Partition) obeyReverse(l *log.Log, m *metadata.Mirrored, mp *metadata.Partition) (hasObeyed bool, _ error) {
	if int(p.index) >= len(m.Cuts) {
		return false, nil
	}
	cut := m.Cuts[p.index]
	epoch := lastEpoch(l)
	switch {
	case l.EndOffset() <= cut:
		return true, nil
	case 0 <= epoch && epoch < m.First:
		// The log ends in the second history.
	case epoch >= m.First && l.StartOffset() < l.EndOffset():
		// Nothing is appended before the second history is gone. The epoch of an empty log proves
		// nothing, because a leader begins its epoch even if it could not truncate.
		return true, nil
	case isNotedAsReversed(l, m):
		return true, nil
	case !m.IsClosed() && mayBeReliedOn(mp, p.nodeID):
		// The log has missed the reverse, or has lost its note, or was created by an older release.
		// In the last two cases, going back would give clients the same offsets a second time. In
		// the first, nothing was committed since the reverse, so staying only leaves offsets
		// unused.
		return false, nil
	}
	err := setSecondHistoryAside(l, m.Mirror, cut)
	return err == nil, err
}

// isNotedAsReversed reports whether the log's note proves that its offsets are from after the
// reverse. Until all leaders have obeyed, a follower may have taken its offsets from one that could
// not. The mirror copies nothing until then, so there is nothing to keep either.
func isNotedAsReversed(l *log.Log, m *metadata.Mirrored) bool {
	awaitsLeaders := m.Follows() && !m.Aligned
	return l.MirrorNote().ReversedEpoch >= m.First && !awaitsLeaders
}

// mayBeReliedOn reports whether the partition may go on from the end of a broker's replica, without
// an unclean election.
func mayBeReliedOn(mp *metadata.Partition, broker int32) bool {
	departure, _ := mp.Departure(broker)
	return mp.InISR(broker) || mp.Leader == metadata.NoLeader && !departure.Behind
}

func setSecondHistoryAside(l *log.Log, mirror string, cut int64) error {
	switch {
	case l.Copied() > cut || isRemote(l, cut):
		return fmt.Errorf("its own records from offset %d on %w. Delete the topic here, and it is copied anew", cut, errHistoryIsRemote)
	case l.CompactedTo() > cut:
		// Records of the second history may have replaced older ones, which would then be missing.
		cut = 0
	}
	reason := fmt.Sprintf("mirror %s was reversed, and the other cluster does not have these records", mirror)
	return l.TruncateAndKeepAll(cut, reason)
}

// obstacleOf returns what a leader tells the operator if prepareMirrored has failed. A leader does
// not try again within its epoch.
func obstacleOf(err error) error {
	if err == nil || errors.Is(err, errHistoryIsRemote) {
		return err
	}
	return fmt.Errorf("%w. Then restart the broker, or give the partition another leader", err)
}

// prepareMirrored is like [Partition.prepareMirrored]. If the log has refused the truncation, as on
// a full disk, the follower fetches nothing until follower.settle has succeeded with it.
func (f *follower) prepareMirrored(l *log.Log, mp *metadata.Partition) error {
	err := f.p.prepareMirrored(l, f.p.manager.mirroredOf(f.p.id), mp)
	if err == nil || errors.Is(err, errHistoryIsRemote) {
		f.unprepared.Store(nil)
		return nil
	}
	f.unprepared.Store(mp)
	return err
}
