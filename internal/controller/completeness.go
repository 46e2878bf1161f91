package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A replica is known to be complete, that is to have all committed records, while it is in the ISR
// or the ELR. If there is no such replica, the partition is in recovery. It has no leader until all
// replicas that may have the newest records have reported their logs. The replica with the most
// complete log is then elected (KIP-966). The departures (see departures.go) determine which
// replicas must report.
//
// Kafka's records have no field for this state. A partition in recovery has no leader, and one of
// these forms:
//
//	ISR  ELR  LastKnownELR  recovery state
//	[]   []   [x]           any             x was the last leader
//	[x]  []   []            RECOVERING      the same, in a cluster without the ELR feature
//	[]   []   []            any             the last leader is unknown
//
// A controller of Apache Kafka or of an older gregor release elects x in the first two forms.
//
// The last leader stays in the record only while electByReports may rely on its log. See
// markPossiblyIncomplete.

// logState is what the controller knows about the log of a replica.
type logState int8

const (
	logNeverReported logState = iota // the broker runs Apache Kafka or an older gregor, and sends no reports
	logNotReported                   // the broker has not reported the log yet
	logUnreadable                    // the log may exist, but cannot be opened
	logLost
	logPresent
)

// replicaLog is the log of one replica of a partition without a leader.
type replicaLog struct {
	state     logState
	lastEpoch int32 // leader epoch of the last record, or -1
	endOffset int64
	// holeEnd is the end of a gap in the log where an operator has removed segments, or 0 if there
	// is no gap.
	holeEnd int64
	// graceOver is true once this replica has waited long enough for other brokers to start. See
	// reports.graceLeftMs.
	graceOver bool
	// filling is true if the replica is a new copy that may never have caught up, because it
	// replaces a lost log or is being added by a reassignment.
	filling bool

	// epochs contains the start offsets of the latest leader epochs with records, newest first.
	epochs [logreport.MaxEpochs]logreport.EpochStart
}

// hasMoreThan reports whether l is more complete than other.
//
// A log with a record of epoch e contains everything that the leader of e had before that record,
// and that leader had all records committed earlier. So a later epoch wins against a longer log,
// whose extra tail was not committed before e. There is one exception, which isOverruled handles: a
// leader after e may have committed that tail without writing a record of its own.
//
// A log whose records were all deleted may have no known epoch. In that case only the offsets are
// compared.
func (l replicaLog) hasMoreThan(other replicaLog) bool {
	if l.lastEpoch != other.lastEpoch && l.lastEpoch >= 0 && other.lastEpoch >= 0 {
		return l.lastEpoch > other.lastEpoch
	}
	if l.endOffset == other.endOffset {
		return l.holeEnd < other.holeEnd
	}
	return l.endOffset > other.endOffset
}

// contradicts reports whether l ends in a later epoch than other, and other is known not to be a
// prefix of l.
func (l replicaLog) contradicts(other replicaLog) bool {
	switch {
	case other.lastEpoch < 0 || l.lastEpoch <= other.lastEpoch:
		return false
	case l.endOffset <= other.endOffset:
		return true
	case l.epochs[0].Epoch != l.lastEpoch:
		return false // an older broker does not report its epochs
	}
	i := slices.IndexFunc(l.epochs[:], func(e logreport.EpochStart) bool { return e.Epoch >= 0 && e.Offset < other.endOffset })
	return i >= 0 && l.epochs[i].Epoch != other.lastEpoch
}

// lacksRecordsOf reports whether an operator has removed segments from l whose records the other
// log may still have.
func (l replicaLog) lacksRecordsOf(other replicaLog) bool {
	return other.state == logPresent && other.endOffset > 0 && other.holeEnd < l.holeEnd
}

// hasDoubtfulISR reports whether the ISR of a leaderless partition merely records its last leader,
// which may have lost records.
func hasDoubtfulISR(p *metadata.Partition) bool {
	return p.Leader == metadata.NoLeader && len(p.ISR) == 1 && p.RecoveryState == metadata.LeaderRecovering
}

// inRecovery reports whether no replica of a partition is known to be complete.
func inRecovery(p *metadata.Partition) bool {
	return p.Leader == metadata.NoLeader && len(p.ISR)+len(p.ELR) == 0 || hasDoubtfulISR(p)
}

// lastLeader returns the last leader of a partition whose ISR has lost all members. It returns the
// constant none if no last leader is recorded.
func lastLeader(p *metadata.Partition) int32 {
	switch {
	case hasDoubtfulISR(p):
		return p.ISR[0]
	case len(p.LastKnownELR) == 1:
		return p.LastKnownELR[0]
	}
	return none
}

// ForRecovery changes r so that the partition has no leader, and no replica is known to have all
// committed records. The controller then elects the most complete replica, once all replicas have
// reported their logs. Only the feature levels of image are used. The caller must set the epochs.
func ForRecovery(image *metadata.Image, r *metadata.PartitionRecord) {
	r.Leader = metadata.NoLeader
	r.LeaderRecoveryState = int8(metadata.LeaderRecovering)
	r.ISR = []int32{}
	r.EligibleLeaderReplicas = nil
	r.LastKnownELR = nil
	r.Departures = nil
	if len(r.Replicas) != 1 {
		return
	}
	// A sole replica must have been the last leader. Recording that lets it be elected even if its
	// broker sends no log reports.
	if image.HasELR() {
		r.LastKnownELR = slices.Clone(r.Replicas)
	} else {
		r.ISR = slices.Clone(r.Replicas)
	}
}

// trustedLastLeader returns the last leader of the partition, or none if that broker is no longer a
// replica or this change disqualifies it.
func (c *partitionChange) trustedLastLeader() int32 {
	last := lastLeader(c.old)
	if last == c.notLast || !slices.Contains(c.replicas, last) {
		return none
	}
	return last
}

// isOverruled reports whether the log l of replica id ends with records that the log of another
// candidate proves to be uncommitted.
//
// A replica that is not marked as behind had all committed records. If l has a different record at
// one of its offsets, that record was never committed, and neither was the rest of l, however late
// its epoch. l is not overruled if it merely extends the other log. Nor is it overruled if it ends
// in or after the last leader's epoch, because then the metadata may be older than the logs.
//
// If the other log is not known to be intact, it may be an old copy with an uncommitted tail of its
// own. It then overrules l only if replica id is behind, and the other log reaches the last epoch
// in which replica id helped to commit records. That is enough, because records of an earlier epoch
// can be committed in conflict with l only while replica id is outside the ISR.
func (c *partitionChange) isOverruled(id int32, l replicaLog, candidate func(broker int32) bool) bool {
	// The last leader's epoch is at most this value, because losing the leader began a new epoch.
	lastLedEpoch := c.old.LeaderEpoch - 1
	if l.lastEpoch >= lastLedEpoch {
		return false
	}
	d := c.departureOf(id)
	return slices.ContainsFunc(c.replicas, func(other int32) bool {
		otherLog := c.logOf(other)
		switch {
		case otherLog.state != logPresent || !candidate(other) || !l.contradicts(otherLog):
			return false
		case other == c.trustedLastLeader() || c.isProvenComplete(other):
			return true
		}
		return d.Behind && !c.departureOf(other).Behind && (!d.HasEnd() || otherLog.lastEpoch >= d.LastEpoch)
	})
}

// electByReports chooses a leader when no replica in the ISR or the ELR can lead. It compares the
// log ends that the brokers have reported. It returns the constant none if the partition must wait.
func (c *partitionChange) electByReports() int32 {
	// If a live replica is proven to have all committed records, the missing brokers are not
	// needed. The most complete live log is at least as good.
	for _, id := range c.replicas {
		if c.canLead(id) && c.logOf(id).graceOver && c.isProvenComplete(id) {
			return c.mostComplete(func(id int32) bool { return c.canLead(id) && c.logOf(id).holeEnd == 0 })
		}
	}
	// Members of the ISR and the ELR have all committed records, and the other replicas may not.
	// Wait for a member, unless the operator has unregistered them all.
	if len(c.registered(c.isr))+len(c.registered(c.elr)) > 0 {
		return none
	}
	if last := c.trustedLastLeader(); last != none && c.canLead(last) {
		lastLog := c.logOf(last)
		// Apply Kafka's rule, which elects the last leader. Nothing better is known if its broker
		// sends no reports, and there is no choice if it is the only replica.
		if lastLog.state == logNeverReported || len(c.replicas) == 1 {
			return last
		}
		if lastLog.state == logPresent && lastLog.graceOver {
			// The last leader has lost nothing (see markPossiblyIncomplete), so any log that is at
			// least as complete has all committed records.
			return c.mostComplete(c.canLead)
		}
	}
	return c.electMostComplete()
}

// registered returns the brokers that the operator has not unregistered.
func (c *partitionChange) registered(brokers []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { return isUnregistered(c.image, c.old, id) })
}

// mayHaveAll reports whether a replica may have all committed records: its log exists and no record
// was committed without it, or the log is proven complete.
func (c *partitionChange) mayHaveAll(id int32) bool {
	return c.logOf(id).state == logPresent && !c.departureOf(id).Behind || c.isProvenComplete(id)
}

// coversMissingReplica reports whether an election can proceed without an absent replica. The
// missing argument is that replica's broker id. The grace period must be over, and l must contain
// all records that were committed while that replica was in sync.
func (c *partitionChange) coversMissingReplica(l replicaLog, missing int32) bool {
	return l.graceOver && l.reaches(c.departureOf(missing))
}

// electMostComplete elects the replica with the most complete log, when no log is known to have all
// committed records. It returns none while a missing log may have more records.
func (c *partitionChange) electMostComplete() int32 {
	if !slices.ContainsFunc(c.replicas, c.mayHaveAll) {
		// The latest records exist only on missing disks. Wait, because those disks may merely be
		// unmounted.
		return none
	}
	best := c.mostComplete(anyReplica)
	bestLog := c.logOf(best)
	anyLost := false
	// After a power failure, each replica may have lost a different part of its unsynced tail, so a
	// committed record may survive on just one replica. Electing another replica would remove that
	// record, because followers truncate to the leader's log. So wait until every replica has
	// reported its log. Skip a replica only if it cannot have a committed record that bestLog
	// lacks.
	for _, id := range c.replicas {
		switch c.logOf(id).state {
		case logLost:
			anyLost = true
		case logNotReported, logUnreadable:
			if !c.coversMissingReplica(bestLog, id) {
				return none
			}
		case logNeverReported:
			// This broker will never report its log. Skipping it is acceptable if the last leader's
			// log is among the candidates: the choice is then at least as good as Kafka's, which
			// elects the last leader.
			if c.logOf(c.trustedLastLeader()).state != logPresent && !bestLog.reaches(c.departureOf(id)) {
				return none
			}
		}
	}
	if anyLost && bestLog.filling {
		// The best log belongs to a new replica that may never have caught up. The log that it was
		// copying may be on the missing disk. So elect only a replica that did catch up, and that
		// has at least as many records.
		finished := c.mostComplete(func(id int32) bool { return !c.logOf(id).filling })
		if finished == none || bestLog.hasMoreThan(c.logOf(finished)) {
			return none
		}
		best = finished
	}
	if !c.canLead(best) || c.recordsAreSplit() {
		return none
	}
	return best
}

// recordsAreSplit reports whether the log with the latest records has a gap, and another log may
// contain the records of that gap. Either choice would lose records, so the operator must decide.
func (c *partitionChange) recordsAreSplit() bool {
	best := c.mostComplete(anyReplica)
	if best == none {
		return false
	}
	bestLog := c.logOf(best)
	return slices.ContainsFunc(c.replicas, func(id int32) bool { return bestLog.lacksRecordsOf(c.logOf(id)) })
}

func anyReplica(int32) bool { return true }

// mostComplete returns the candidate that has reported the most complete log, or none. Among equal
// logs it prefers the first replica that can lead.
func (c *partitionChange) mostComplete(candidate func(broker int32) bool) int32 {
	best := none
	var bestLog replicaLog
	for _, id := range c.replicas {
		l := c.logOf(id)
		if l.state != logPresent || !candidate(id) || c.isOverruled(id, l, candidate) {
			continue
		}
		if best == none || l.hasMoreThan(bestLog) || !bestLog.hasMoreThan(l) && !c.canLead(best) && c.canLead(id) {
			best, bestLog = id, l
		}
	}
	return best
}

// lacksLiveReport reports whether a running broker has not reported its log yet. Such a report is
// expected within moments.
func (c *partitionChange) lacksLiveReport() bool {
	return slices.ContainsFunc(c.replicas, func(id int32) bool { return c.logOf(id).state == logNotReported && c.canLead(id) })
}

// electLive returns the leader of an unclean election: the most complete of the live replicas, or
// none.
func (c *partitionChange) electLive() int32 {
	forced := c.election == electForced
	if !forced && c.lacksLiveReport() {
		return none
	}
	best := c.mostComplete(c.canLead)
	if best != none && c.logOf(best).endOffset > 0 {
		return best
	}
	// A log of unknown length is a better choice than an empty log.
	for _, id := range c.replicas {
		state := c.logOf(id).state
		if (state == logNeverReported || state == logNotReported) && c.canLead(id) {
			return id
		}
	}
	if best != none {
		return best
	}
	// No live replica has a log, so the records are given up. The elected broker creates an empty
	// log.
	allLost := !slices.ContainsFunc(c.replicas, func(id int32) bool { return c.logOf(id).state != logLost })
	for _, id := range c.replicas {
		if l := c.logOf(id); l.state == logLost && c.isLive(id) && (forced || allLost || l.graceOver) {
			return id
		}
	}
	return none
}

// markPossiblyIncomplete records that a replica may have lost committed records, because its broker
// registers after an unclean shutdown or without the replica's directory.
//
// It also decides whether the replica stays recorded as the last leader, which can be elected while
// other replicas are down. That is safe only if its log is intact. The decision is written to the
// metadata log, so it survives a failover, and a later restart cannot undo it: a log that lost
// records in a power failure does not become intact by surviving a kill -9.
func (m *machine) markPossiblyIncomplete(c *partitionChange, start brokerStart) {
	id := start.broker
	c.unclean = id
	switch hasDir := start.hasDir(c.old.Dir(id)); {
	case !start.reports:
		// Without log reports, Kafka's rule applies, and the last leader is elected again. If the
		// broker creates the replica anew in another directory, assignDir disqualifies it.
		c.staysInISR = hasDir
	case !hasDir:
		c.notLast = id
	case len(c.replicas) == 1:
		// With tiered storage, the remote tier acts as a second replica, and may have more records.
		c.staysInISR = !c.isTiered()
	case !start.intact && !m.hasNonReportingReplica(c.old, id):
		c.notLast = id
	}
}

// hasNonReportingReplica reports whether any replica other than except is on a broker that sends no
// log reports. The logs of such a partition cannot all be compared, so its election needs to know
// the last leader.
func (m *machine) hasNonReportingReplica(p *metadata.Partition, except int32) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool { return id != except && neverReports(m.hard.image.Broker(id)) })
}
