package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A replica is known to be complete while it is in the ISR or an eligible leader replica. When none is, the partition is in recovery:
// it has no leader until the replicas that may have more have reported their logs, and then the most complete one leads (KIP-966).
// departures.go says which replicas those are.
//
// Kafka's records have no field for this. A partition in recovery has no leader, and one of these forms:
//
//	ISR  ELR  LastKnownELR  recovery state
//	[]   []   [x]           any             x led last
//	[x]  []   []            RECOVERING      the same, in a cluster without eligible leader replicas
//	[]   []   []            any             nobody is known to have led last
//
// A controller of Apache Kafka, or an older one of gregor, elects x in the first two forms, as it always has.
//
// The last leader stays in the record only while the shortcuts of electByReports may rely on it: see markPossiblyIncomplete.

// logState is what the controller knows about the log of a replica.
type logState int8

const (
	logNeverReported logState = iota // its broker sends no reports: Apache Kafka, or an older gregor
	logNotReported                   // not yet
	logUnreadable                    // it may exist, but cannot be opened
	logLost
	logPresent
)

// replicaLog is the log of one replica of a partition without a leader.
type replicaLog struct {
	state     logState
	lastEpoch int32 // leader epoch of the last record, or -1
	endOffset int64
	holeEnd   int64 // records below it are missing, because the operator has removed segments; 0 if none are
	graceOver bool  // see reports.graceLeftMs
	filling   bool  // it is a new copy that may never have caught up: it replaces a lost log, or a reassignment adds it

	epochs [logreport.MaxEpochs]logreport.EpochStart // the latest ones that have records
}

// hasMoreThan reports whether a log is more complete than another one.
//
// A log with a record of epoch e has all records that the leader of e had before it, and that leader had everything that was
// committed earlier. So a later epoch wins against a longer log, whose tail was not committed before e. A leader after e may
// have committed that tail without a record of its own; the logs do not show that, but see isOverruled. A log whose records were all
// deleted may not know its epoch; then only the offsets can be compared.
func (l replicaLog) hasMoreThan(other replicaLog) bool {
	if l.lastEpoch != other.lastEpoch && l.lastEpoch >= 0 && other.lastEpoch >= 0 {
		return l.lastEpoch > other.lastEpoch
	}
	if l.endOffset == other.endOffset {
		return l.holeEnd < other.holeEnd
	}
	return l.endOffset > other.endOffset
}

// contradicts reports whether a log ends in a later epoch than another one, and is known not to continue it.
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

// lacksRecordsOf reports whether the hole of a log may cover records that another one has.
func (l replicaLog) lacksRecordsOf(other replicaLog) bool {
	return other.state == logPresent && other.endOffset > 0 && other.holeEnd < l.holeEnd
}

// hasDoubtfulISR reports whether the ISR only names the last leader of a partition in recovery.
func hasDoubtfulISR(p *metadata.Partition) bool {
	return p.Leader == metadata.NoLeader && len(p.ISR) == 1 && p.RecoveryState == metadata.LeaderRecovering
}

// inRecovery reports whether no replica of a partition is known to be complete.
func inRecovery(p *metadata.Partition) bool {
	return p.Leader == metadata.NoLeader && len(p.ISR)+len(p.ELR) == 0 || hasDoubtfulISR(p)
}

// lastLeader returns the last leader of a partition whose ISR has lost all members, or none.
func lastLeader(p *metadata.Partition) int32 {
	switch {
	case hasDoubtfulISR(p):
		return p.ISR[0]
	case len(p.LastKnownELR) == 1:
		return p.LastKnownELR[0]
	}
	return none
}

// ForRecovery changes a record to say that the partition has no leader, and that no replica is known to be complete. The
// controller then elects the most complete replica, when all have reported their logs. image is only asked for its features. The
// caller sets the epochs.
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
	// A sole replica has led last. So it can also lead on a broker that sends no reports.
	if image.HasELR() {
		r.LastKnownELR = slices.Clone(r.Replicas)
	} else {
		r.ISR = slices.Clone(r.Replicas)
	}
}

// trustedLastLeader returns the last leader if it is still a replica and stays in the record, or none.
func (c *partitionChange) trustedLastLeader() int32 {
	last := lastLeader(c.old)
	if last == c.notLast || !slices.Contains(c.replicas, last) {
		return none
	}
	return last
}

// isOverruled reports whether a log ends with records that the log of another candidate proves to be uncommitted.
//
// A replica that is not behind had all committed records. Where it has a record, another one at that offset was never committed, and
// neither was anything after it, however late its epoch is. A log that only continues the other one is not overruled. Nor is one with
// records that were not written before the last leader's epoch: then the metadata is older than the logs.
//
// A log that is not known to be intact may be an old copy, with an uncommitted tail of its own. So it overrules only a replica that is
// behind, and only in epochs after the last one in which that replica has helped to commit records. That is enough: records of an
// earlier epoch are committed against a later one only while the replica with the later one is outside the ISR.
func (c *partitionChange) isOverruled(id int32, l replicaLog, candidate func(broker int32) bool) bool {
	lastLedEpoch := c.old.LeaderEpoch - 1 // at most: the loss of the leader began a new epoch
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

// electByReports returns the leader of a partition whose ISR and ELR have no replica that can lead, or none if it must wait.
func (c *partitionChange) electByReports() int32 {
	for _, id := range c.replicas {
		if c.canLead(id) && c.logOf(id).graceOver && c.isProvenComplete(id) {
			return c.mostComplete(func(id int32) bool { return c.canLead(id) && c.logOf(id).holeEnd == 0 })
		}
	}
	if len(c.registered(c.isr))+len(c.registered(c.elr)) > 0 {
		return none
	}
	if last := c.trustedLastLeader(); last != none && c.canLead(last) {
		lastLog := c.logOf(last)
		// Kafka's rule: the last leader has at least what consumers were able to read. It is all that is known if its broker
		// sends no reports, and there is no choice if it is the only replica.
		if lastLog.state == logNeverReported || len(c.replicas) == 1 {
			return last
		}
		if lastLog.state == logPresent && lastLog.graceOver {
			// The last leader has lost nothing (see markPossiblyIncomplete), so whoever has as much has all committed records.
			return c.mostComplete(c.canLead)
		}
	}
	return c.electMostComplete()
}

// registered returns the brokers that the operator has not unregistered.
func (c *partitionChange) registered(brokers []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(brokers), func(id int32) bool { return isUnregistered(c.image, c.old, id) })
}

// mayHaveAll reports whether a replica has a log without which no record was committed, or one that is as good.
func (c *partitionChange) mayHaveAll(id int32) bool {
	return c.logOf(id).state == logPresent && !c.departureOf(id).Behind || c.isProvenComplete(id)
}

// standsInFor reports whether an election that has a log need not wait for a missing replica.
func (c *partitionChange) standsInFor(l replicaLog, missing int32) bool {
	return l.graceOver && l.reaches(c.departureOf(missing))
}

// electMostComplete compares the logs when none is known to be complete. It returns none while a missing log may have more.
func (c *partitionChange) electMostComplete() int32 {
	if !slices.ContainsFunc(c.replicas, c.mayHaveAll) {
		return none // the latest records are only on disks that are missing, and may only be unmounted
	}
	best := c.mostComplete(anyReplica)
	bestLog := c.logOf(best)
	anyLost := false
	for _, id := range c.replicas {
		switch c.logOf(id).state {
		case logLost:
			anyLost = true
		case logNotReported, logUnreadable:
			if !c.standsInFor(bestLog, id) {
				return none
			}
		case logNeverReported:
			// With the last leader's log the choice is at least as good as Kafka's.
			if c.logOf(c.trustedLastLeader()).state != logPresent && !bestLog.reaches(c.departureOf(id)) {
				return none
			}
		}
	}
	if anyLost && bestLog.filling {
		// The original of a copy that is still being made may be on the missing disk. Only a finished copy stands in for it.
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

// recordsAreSplit reports whether only a log with a hole has the latest records, and another one may have those of the hole. Each
// choice loses some, so the operator must make it.
func (c *partitionChange) recordsAreSplit() bool {
	best := c.mostComplete(anyReplica)
	if best == none {
		return false
	}
	bestLog := c.logOf(best)
	return slices.ContainsFunc(c.replicas, func(id int32) bool { return bestLog.lacksRecordsOf(c.logOf(id)) })
}

func anyReplica(int32) bool { return true }

// mostComplete returns the candidate that has reported the most complete log, or none. Among equal logs it takes the first one
// that can lead.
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

// lacksLiveReport reports whether a running broker has yet to report its log. That takes it only a moment.
func (c *partitionChange) lacksLiveReport() bool {
	return slices.ContainsFunc(c.replicas, func(id int32) bool { return c.logOf(id).state == logNotReported && c.canLead(id) })
}

// electLive returns the leader of an unclean election: the most complete of the live replicas, or none.
func (c *partitionChange) electLive() int32 {
	forced := c.election == electForced
	if !forced && c.lacksLiveReport() {
		return none
	}
	best := c.mostComplete(c.canLead)
	if best != none && c.logOf(best).endOffset > 0 {
		return best
	}
	for _, id := range c.replicas { // a log of unknown length is better than an empty one
		state := c.logOf(id).state
		if (state == logNeverReported || state == logNotReported) && c.canLead(id) {
			return id
		}
	}
	if best != none {
		return best
	}
	// The records are given up. The broker creates an empty log when it sees that it leads.
	allLost := !slices.ContainsFunc(c.replicas, func(id int32) bool { return c.logOf(id).state != logLost })
	for _, id := range c.replicas {
		if l := c.logOf(id); l.state == logLost && c.isLive(id) && (forced || allLost || l.graceOver) {
			return id
		}
	}
	return none
}

// markPossiblyIncomplete takes a replica out of those that are known to be complete, because its broker registers after an unclean stop or without
// the replica's directory.
//
// It also decides whether the replica stays in the record as the last leader. With that, it is elected although other replicas are
// down. This is safe only if its log is intact. The decision is in the metadata log, so it holds after a failover. And a later
// restart cannot undo it: a log that lost records in a power failure does not become intact by surviving a kill -9.
func (m *machine) markPossiblyIncomplete(c *partitionChange, start brokerStart) {
	id := start.broker
	c.unclean = id
	switch hasDir := start.hasDir(c.old.Dir(id)); {
	case !start.reports:
		// Kafka's rule stays. If the replica is created again in another directory, assignDir takes it out of the record.
		c.staysInISR = hasDir
	case !hasDir:
		c.notLast = id
	case len(c.replicas) == 1:
		c.staysInISR = !c.isTiered() // the remote tier is a second replica, and may have more
	case !start.intact && !m.hasNonReportingReplica(c.old, id):
		c.notLast = id
	}
}

// hasNonReportingReplica reports whether another replica is on a broker that sends no reports. Only Kafka's rule gives such a partition a
// leader, and that needs the last leader.
func (m *machine) hasNonReportingReplica(p *metadata.Partition, except int32) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool { return id != except && neverReports(m.hard.image.Broker(id)) })
}
