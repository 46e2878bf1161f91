package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A replica in the ISR or the ELR is known to be complete: it has all committed records. If both
// sets are empty, the partition is in recovery, and has no leader. The controller waits until all
// replicas that may have the newest records have reported where their logs end. It then elects the
// most complete log (KIP-966). To know which replicas to wait for, the controller records how far
// each one had got when it left the ISR (see departures.go).
//
// Kafka's metadata records have no field for being in recovery. The state is stored as a partition
// without a leader, in one of these forms:
//
//	ISR  ELR  LastKnownELR  recovery state
//	[]   []   [x]           any             x was the last leader
//	[x]  []   []            RECOVERING      the same, in a cluster without the ELR feature
//	[]   []   []            any             the last leader is unknown
//
// A controller of Apache Kafka elects x in the first two forms.
//
// The record names x only as long as an election may rely on x's log. See markPossiblyIncomplete.

// logState is what the controller knows about the log of a replica.
type logState int8

const (
	logNeverReported logState = iota // the broker runs Apache Kafka, and sends no reports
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
	// graceOver is true once the controller has waited long enough for other brokers to start and
	// report their logs. The wait normally begins when this replica's broker is unfenced. See
	// reports.graceLeftMs.
	graceOver bool
	// filling is true if the replica is a new copy that may never have caught up, because it
	// replaces a lost log or is being added by a reassignment.
	filling bool

	// epochs contains the start offsets of the latest leader epochs with records, newest first.
	epochs [logreport.MaxEpochs]logreport.EpochStart
}

// hasMoreThan reports whether l is more complete than the other log.
//
// The log that ends in the later leader epoch wins, even if it is shorter. Suppose that log A ends
// in epoch 5, and the longer log B in epoch 4. The leader of epoch 5 had all records committed
// before its election, so A has them, and B's extra records were uncommitted then. B could still
// have committed them later, by leading epoch 6 without appending anything. isOverruled handles
// that exception.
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

// contradicts reports whether two logs have diverged, with l as the newer one. Both of these must
// hold:
//   - l ends in a later leader epoch than the other log.
//   - The other log is known not to be a prefix of l.
func (l replicaLog) contradicts(other replicaLog) bool {
	switch {
	case other.lastEpoch < 0 || l.lastEpoch <= other.lastEpoch:
		return false
	case l.endOffset <= other.endOffset:
		return true
	}
	i := slices.IndexFunc(l.epochs[:], func(e logreport.EpochStart) bool { return e.Epoch >= 0 && e.Offset < other.endOffset })
	return i >= 0 && l.epochs[i].Epoch != other.lastEpoch
}

// lacksRecordsOf reports whether the other log may have records that l lacks because an operator
// has removed segments from l.
func (l replicaLog) lacksRecordsOf(other replicaLog) bool {
	return other.state == logPresent && other.endOffset > 0 && other.holeEnd < l.holeEnd
}

// hasDoubtfulISR reports whether a partition has no leader, and the only member of its ISR may have
// lost records. That member stays in the ISR merely to record that it was the last leader.
func hasDoubtfulISR(p *metadata.Partition) bool {
	return p.Leader == metadata.NoLeader && len(p.ISR) == 1 && p.RecoveryState == metadata.LeaderRecovering
}

// inRecovery reports whether a partition has no leader, and no replica that is known to have all
// committed records.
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
	// A sole replica must have been the last leader. Record it as the last leader, so that it can
	// be elected even if its broker never reports where its log ends.
	if image.HasELR() {
		r.LastKnownELR = slices.Clone(r.Replicas)
	} else {
		r.ISR = slices.Clone(r.Replicas)
	}
}

// trustedLastLeader returns the last leader of the partition. It returns the constant none if that
// broker is no longer a replica, or is excluded by c.notLast because it may have lost records.
func (c *partitionChange) trustedLastLeader() int32 {
	last := lastLeader(c.old)
	if last == c.notLast || !slices.Contains(c.replicas, last) {
		return none
	}
	return last
}

// isOverruled reports whether another candidate's log proves that log l ends with uncommitted
// records. The id argument is the broker that has l. Call that broker A, and the other candidate B.
//
// B must be a replica that had all committed records, so the metadata must not mark it as behind.
// If A and B have different records at the same offset, A's records are uncommitted from there on,
// even if they have a later epoch. There is no proof in these cases:
//   - A's log merely extends B's.
//   - A's log ends in or after the last leader's epoch. The metadata may then be older than the
//     logs.
//
// If B's log is not known to be intact, it might have been restored from a backup, and itself end
// with uncommitted records. Two more conditions must then hold:
//   - A is marked as behind.
//   - B's log reaches the last epoch in which A helped to commit records.
//
// These conditions are enough, because B's conflicting records can have been committed only while A
// was outside the ISR.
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
	// If a live replica is proven to have all committed records, do not wait for the brokers that
	// are down. Elect the live replica with the most complete log, which must then have all
	// committed records as well.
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
		// Elect the last leader without comparing logs, as Kafka does, in two cases: its broker
		// never reports where its log ends, or it is the only replica.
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

// mayHaveAll reports whether a replica may have all committed records. One of these must hold:
//   - Its log exists, and nothing has been committed since the replica left the ISR.
//   - Its log is proven to be complete.
func (c *partitionChange) mayHaveAll(id int32) bool {
	return c.logOf(id).state == logPresent && !c.departureOf(id).Behind || c.isProvenComplete(id)
}

// coversMissingReplica reports whether log l may be elected while the given broker is down. The
// grace period for other brokers to start must be over. And l must contain all records that were
// committed while the given broker was in sync.
func (c *partitionChange) coversMissingReplica(l replicaLog, missing int32) bool {
	return l.graceOver && l.reaches(c.departureOf(missing))
}

// electMostComplete chooses the replica with the most complete log, when no log is known to have
// all committed records. It returns the constant none if an unavailable replica may have more
// records.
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
			// This broker runs Apache Kafka, and never reports where its log ends. The election can
			// go ahead without it if the last leader has reported its log. The result is then at
			// least as good as in Kafka, which elects the last leader.
			if c.logOf(c.trustedLastLeader()).state != logPresent && !bestLog.reaches(c.departureOf(id)) {
				return none
			}
		}
	}
	if anyLost && bestLog.filling {
		// One replica's log is lost, and the best remaining log belongs to a new replica that was
		// still catching up. It may have copied only part of the lost log, so it must not be
		// elected. Elect another replica if that one did catch up, and has at least as many
		// records. Otherwise wait.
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
// It also decides whether the metadata keeps naming the replica as the last leader. The last leader
// can be elected while other replicas are down, which is safe only if its log is intact.
//
// The decision is written to the metadata log, so that it survives a controller failover and
// further restarts of the broker. Otherwise a broker could lose records in a power failure, restart
// cleanly once more, and look intact again.
func (m *machine) markPossiblyIncomplete(c *partitionChange, start brokerStart) {
	id := start.broker
	c.unclean = id
	switch hasDir := start.hasDir(c.old.Dir(id)); {
	case !start.reports:
		// This broker does not report where its logs end, so its log cannot be compared with
		// others. Follow Kafka's rule: if it was the last leader, it is elected again. The
		// exception is a replica that the broker recreates in another directory, which assignDir
		// handles.
		c.staysInISR = hasDir
	case !hasDir:
		c.notLast = id
	case len(c.replicas) == 1:
		// The only replica stays in the ISR, because there is no better copy. The exception is a
		// tiered topic, where the remote store may have more records.
		c.staysInISR = !c.isTiered()
	case !start.intact && !m.hasNonReportingReplica(c.old, id):
		c.notLast = id
	}
}

// hasNonReportingReplica reports whether any of p's brokers, apart from the given one, never tells
// the controller where its logs end. If so, an election cannot compare all of p's logs, and needs
// to know the last leader.
func (m *machine) hasNonReportingReplica(p *metadata.Partition, except int32) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool { return id != except && neverReports(m.hard.image.Broker(id)) })
}
