package replica

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
	"gregor/internal/storage/log"
)

// noteForReport queues a report of where the replica's log ends, if the controller needs it, for
// example to elect a leader. Call it after the replica has taken its new role. If the partition has
// no leader, all appends have ended by then, so the report stays true for this leader epoch.
func (m *Manager) noteForReport(p *Partition, mp *metadata.Partition) {
	if m.o.ReportLogs == nil {
		return
	}
	l := p.log.Load()
	if mp.IsComingBack() {
		m.trash.listTransactions(l, mp)
		// The partition is being restored from the trash, and its leader election may be waiting
		// for the outcome of a transaction. This metadata change may contain that outcome. Forget
		// the last report, so that it is sent again and the controller retries the election.
		m.reports.forget(p)
	}
	needed := mp.Leader == metadata.NoLeader && (l == nil || mp.IsComingBack() || !m.leadsWhenUnfenced(mp))
	if !needed && !isAhead(l, mp) {
		m.reports.forget(p)
		return
	}
	if m.reports.set(p, p.report(l, mp.LeaderEpoch)) {
		m.wake()
	}
}

// leadsWhenUnfenced reports whether this replica is sure to become the leader once its broker is
// unfenced. The controller then needs no report of where the log ends. This is the usual case when
// a single-broker cluster starts or stops. All of these must hold:
//   - This broker is fenced or shutting down.
//   - The partition has no other replica.
//   - The metadata lists the replica in the ISR, in the ELR, or as the last leader.
func (m *Manager) leadsWhenUnfenced(mp *metadata.Partition) bool {
	self := m.broker(m.o.NodeID)
	inactive := self != nil && !self.IsActive()
	return inactive && len(mp.Replicas) == 1 && len(mp.ISR)+len(mp.ELR)+len(mp.LastKnownELR) > 0
}

// isAhead reports whether the log has a newer leader epoch than the metadata. That happens after
// the metadata has been restored from an older copy.
func isAhead(l *log.Log, mp *metadata.Partition) bool {
	return l != nil && l.LatestEpoch() > mp.LeaderEpoch
}

// report describes the replica's log l for the controller's elections. l may be nil.
func (p *Partition) report(l *log.Log, leaderEpoch int32) logreport.Log {
	r := logreport.Log{TopicID: p.id, Partition: p.index, LeaderEpoch: leaderEpoch, LastEpoch: -1, HighestEpoch: -1}
	switch {
	case p.LogLost(), p.refill.Load() == refillUnanswered:
		r.State = logreport.Lost
	case l == nil, p.leaving.Load():
		r.State = logreport.Unreadable
	default:
		if p.refill.Load() == refillRunning {
			r.State = logreport.Filling
		}
		r.EndOffset = p.endWithoutSecondHistory(l)
		r.HighestEpoch = l.LatestEpoch()
		// Use the epoch of the last record. A leader stores its epoch before it appends, so the
		// latest epoch may have no records, and does not show how complete the log is.
		r.LastEpoch = l.EpochForOffset(r.EndOffset - 1)
		r.Epochs = latestEpochs(l, r.EndOffset)
		if h, found := l.Hole(); found {
			r.HoleEnd = h.To
		}
	}
	return r
}

// latestEpochs returns the latest leader epochs that have records below the given offset, newest
// first.
func latestEpochs(l *log.Log, end int64) [logreport.MaxEpochs]logreport.EpochStart {
	latest := logreport.NoEpochs()
	count := 0
	for _, e := range slices.Backward(l.Epochs()) {
		if count == len(latest) {
			break
		}
		if e.Start < end {
			latest[count] = logreport.EpochStart{Epoch: e.Epoch, Offset: e.Start}
			count++
		}
	}
	return latest
}

// maxProducerIDGap protects the supply of producer ids. If a log has a higher producer id than the
// metadata knows, the controller allocates new ids above it. A client could abuse that to exhaust
// the ids, by writing a batch with a huge one. So ids that are maxProducerIDGap or more above the
// known ids are ignored.
const maxProducerIDGap = 1 << 36

// unknownProducerIDs looks for producer ids that are in use, although the metadata does not show
// them as allocated. It returns the highest such id plus one, or 0 if there is none. If such an id
// were allocated again, the new producer's records would be dropped as duplicates.
func (m *Manager) unknownProducerIDs(seenNext int64) int64 {
	image := m.current.Load()
	if image == nil {
		return seenNext
	}
	known := max(seenNext, image.NextProducerID())
	next := known
	m.All(func(p *Partition) {
		l := p.log.Load()
		// The producers of a read-only copy have their ids from another cluster.
		if l == nil || m.mirroredOf(p.id).IsClosed() {
			return
		}
		for _, producer := range l.Producers() {
			if producer.ProducerID >= next && producer.ProducerID-known < maxProducerIDGap {
				next = producer.ProducerID + 1
			}
		}
	})
	if next <= image.NextProducerID() {
		return 0
	}
	return next
}

// LocalEnd returns the end offset of this replica's log and the leader epoch of its last record.
// The controller compares these values in an election. LocalEnd works on leaders and followers
// alike, and fails with ErrLogLost or ErrStorage.
func (p *Partition) LocalEnd() (OffsetInfo, error) {
	r := p.report(p.log.Load(), NoEpoch)
	switch r.State {
	case logreport.Lost:
		return noOffset, p.errorf(ErrLogLost)
	case logreport.Unreadable:
		return noOffset, p.errorf(ErrStorage)
	}
	return OffsetInfo{Offset: r.EndOffset, Timestamp: -1, LeaderEpoch: r.LastEpoch}, nil
}
