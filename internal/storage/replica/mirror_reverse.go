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
// complete log, and the mirror would skip the source's records up to that offset. An empty log has
// no epoch that tells whose offsets it has passed, so each log notes that it has obeyed.
//
// The note stays true, because a replica that has failed to obey neither leads nor fetches. So no
// leader can give a follower the offsets of the second history back. A second history in tiered
// storage is served as it is, but its epochs always show what it is.

// errHistoryIsRemote says that a replica cannot obey a reverse, however often it tries.
var errHistoryIsRemote = errors.New("are in tiered storage, and cannot be set aside")

// obeyReverse sets the second history aside, if the log may still have it. It reports whether the
// log is now known to have none. That is false for a partition that was never reversed.
func (p *Partition) obeyReverse(l *log.Log, m *metadata.Mirrored, mp *metadata.Partition) (hasObeyed bool, _ error) {
	if int(p.index) >= len(m.Cuts) {
		return false, nil
	}
	cut, epoch, note := m.Cuts[p.index], lastEpoch(l), l.MirrorNote()
	isBeyondCut := l.EndOffset() > cut
	isUnfinished := note.EmptiedEpoch > note.ReversedEpoch
	switch {
	case epoch >= m.First && l.StartOffset() < l.EndOffset():
		return true, nil // The last record is from after the reverse.
	case isUnfinished, isBeyondCut && 0 <= epoch && epoch < m.First:
		// The log has the second history, or what is left of it.
	case note.ReversedEpoch >= m.First:
		return true, nil
	case isBeyondCut && !m.IsClosed() && mayLeadCleanly(mp, p.nodeID):
		// The log may have lost its note, or an older release may have created it. Going back would
		// then give clients the same offsets a second time. If the log has really missed the
		// reverse, no record is known to be committed since, and staying only leaves offsets
		// unused.
		//
		// Once the replica leads, its offsets are those of the partition.
		return mp.Leader == p.nodeID, nil
	}
	err := p.setHistoryAside(l, m, mp, isUnfinished)
	return err == nil, err
}

// setHistoryAside truncates the log to the cut, or further if what lies below cannot be trusted.
// isUnfinished says that an earlier call has begun to empty the log.
func (p *Partition) setHistoryAside(l *log.Log, m *metadata.Mirrored, mp *metadata.Partition, isUnfinished bool) error {
	cut := m.Cuts[p.index]
	if l.EndOffset() > cut && (l.Copied() > cut || isRemote(l, cut)) {
		return fmt.Errorf("its own records from offset %d on %w. Delete the topic here, and it is copied anew", cut, errHistoryIsRemote)
	}
	departure, _ := mp.Departure(p.nodeID)
	switch {
	case isUnfinished, l.CompactedTo() > cut:
		// Records of the second history may have replaced older ones, which would then be missing.
		// The truncation forgets the compaction first, and may then fail. So the note remembers it.
		if err := l.NoteMirror(log.MirrorNote{EmptiedEpoch: m.First}); err != nil {
			return err
		}
		cut = 0
	case departure.Behind && l.StartOffset() >= min(cut, l.EndOffset()):
		// No record stays. The replica may also have missed an earlier reverse with a lower cut, so
		// its log start may hide mirrored records. Its leader tells it where to go on.
		cut = 0
	}
	if l.EndOffset() <= cut {
		return nil
	}
	if m.Restore != "" {
		return l.TruncateAndKeepAll(cut, "the topic is restored from a backup")
	}
	return l.TruncateAndKeepAll(cut, fmt.Sprintf("mirror %s was reversed, and the other cluster does not have these records", m.Mirror))
}

// mayLeadCleanly reports whether a broker leads, or may win a pending election without loss. While
// another broker leads, that one gives a replica its offsets back.
func mayLeadCleanly(mp *metadata.Partition, broker int32) bool {
	departure, _ := mp.Departure(broker)
	return mp.Leader == broker || mp.Leader == metadata.NoLeader && !departure.Behind
}

// mustRetry reports whether Partition.prepareMirrored has failed for a reason that may pass, such
// as a full disk.
func mustRetry(err error) bool { return err != nil && !errors.Is(err, errHistoryIsRemote) }

// pendingReverse is a reverse that a follower's log has yet to obey.
type pendingReverse struct {
	mp  *metadata.Partition // the metadata of the follower's role
	cut int64
}

// prepareMirrored is like [Partition.prepareMirrored]. After an error, the follower fetches nothing
// until follower.settle has repeated the call with success.
func (f *follower) prepareMirrored(l *log.Log, mp *metadata.Partition) error {
	m := f.p.manager.mirroredOf(f.p.id)
	err := f.p.prepareMirrored(l, m, mp)
	if !mustRetry(err) {
		f.pendingReverse.Store(nil)
		return nil
	}
	f.pendingReverse.Store(&pendingReverse{mp, m.Cuts[f.p.index]})
	return err
}

// endWithoutSecondHistory returns the end that the log will have once it has obeyed a reverse.
func (p *Partition) endWithoutSecondHistory(l *log.Log) int64 {
	if f := p.role.Load().follower; f != nil {
		if pending := f.pendingReverse.Load(); pending != nil {
			return min(l.EndOffset(), pending.cut)
		}
	}
	return l.EndOffset()
}
