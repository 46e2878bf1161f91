package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A metadata.Departure describes a replica that has left the ISR. Elections rely on two invariants,
// which this file maintains.
//
// First, while Departure.Behind is false, no record was committed without the replica:
//   - The replica had all committed records when it left the ISR.
//   - Until the leader learns that the ISR has shrunk, it still waits for the replica.
//   - Afterwards, the leader commits nothing new until the controller has set Behind.
//   - If the leader's broker does not implement this wait, the controller sets Behind at once.
//
// Second, every record whose commit relied on the replica is below Departure.EndOffset:
//   - EndOffset is the leader's log end offset, as reported to the controller.
//   - The leader reports it only after learning that the ISR has shrunk.
//   - From then on, the leader no longer counts the replica when it commits.

// departureUpdate contains new information about the replicas outside the ISR, which a partition
// change stores in their metadata.Departure entries. The zero value adds no information.
type departureUpdate struct {
	// progress is the end of the leader's log, as reported in its AlterPartition request.
	progress *logreport.Progress
	// planned is true if replicas leave the ISR in a controlled shutdown.
	//
	// Normally the leader must ask the controller to mark such replicas as lacking committed
	// records (Departure.Behind) before it commits more. That request could stall if the stopping
	// node is the controller itself. So in a controlled shutdown the controller sets the mark at
	// once.
	planned bool
	// edit, if not nil, modifies the metadata.Departure of each replica outside the ISR.
	// setDepartures calls edit before it makes its own updates.
	edit func(*metadata.Departure)
	// intact is true if the broker that shut down uncleanly (partitionChange.unclean) reports that
	// its log has lost no records.
	intact bool
}

// neverInSync returns the metadata entry that describes a new replica outside the ISR. The replica
// has never been in the ISR, so it is marked as lacking committed records.
func neverInSync(broker int32) metadata.Departure {
	return metadata.Departure{BrokerID: broker, Behind: true, LastEpoch: -1}
}

// isKnownComplete reports whether the ISR or the ELR guarantees that a replica has all committed
// records.
func isKnownComplete(p *metadata.Partition, id int32) bool {
	return p.InISR(id) && !hasDoubtfulISR(p) || slices.Contains(p.ELR, id)
}

// setDepartures adds a metadata.Departure entry to r for each replica outside the ISR, or for every
// replica if there is no leader. An entry records what is known about the replica's log, such as
// its end offset and whether it lacks committed records.
//
// It reports whether any entry has changed. The caller must have computed the new ISR and ELR.
func (c *partitionChange) setDepartures(r *metadata.PartitionChangeRecord, leader int32, unclean bool) (changed bool) {
	if len(c.replicas) == 1 && (leader != metadata.NoLeader || !c.old.IsComingBack()) {
		return false
	}
	for _, id := range c.replicas {
		if leader != metadata.NoLeader && slices.Contains(c.isr, id) {
			continue
		}
		before := c.departureOf(id)
		d := before
		if c.news.edit != nil {
			c.news.edit(&d)
		}
		c.noteProgress(&d)
		d.Behind = d.Behind || c.mayCommitWithout(id, leader)
		if d.Behind || unclean || id == c.unclean && !c.news.intact {
			d.Incarnation = metadata.ZeroUUID
		}
		// d.EndOffset is the log end offset of an earlier leader. After an unclean election it is
		// meaningless, because the new leader may have different records below that offset.
		if unclean {
			d.EndOffset = -1
		}
		if slices.Contains(c.elr, id) || slices.Contains(c.isr, id) && c.recovery == metadata.LeaderRecovered {
			// The incarnation id serves as evidence that the broker has not restarted, and so has
			// lost no records. A replica in the ISR or the ELR is known to be complete anyway, so
			// leave the id out. Storing it would cost a metadata record at every restart.
			d.Incarnation, before.Incarnation = metadata.ZeroUUID, metadata.ZeroUUID
		}
		if stored, found := c.old.Departure(id); found {
			before = stored
		}
		changed = changed || d != before
		r.Departures = append(r.Departures, d)
	}
	return changed
}

// departureOf returns the metadata.Departure of a replica before this change. If none is stored, it
// derives one from the partition's state.
func (c *partitionChange) departureOf(id int32) metadata.Departure {
	d, found := c.old.Departure(id)
	switch {
	case found:
		d.Behind = d.Behind || c.mayHaveCommittedWithout(d)
	case !c.old.IsReplica(id):
		return neverInSync(id)
	case !isKnownComplete(c.old, id):
		// The replica is out of sync, and the controller that removed it from the ISR recorded
		// nothing about its log. So assume that it lacks committed records.
		//
		// The exception is a partition in which no replica is known to be complete. There, this
		// replica might have left the ISR only because it restarted, and still have all records.
		d.Behind = !inRecovery(c.old)
	}
	if b := c.image.Broker(id); b != nil && isKnownComplete(c.old, id) {
		d.Incarnation = b.Incarnation
	}
	return d
}

// mayCommitWithout reports whether, after this change, the given leader may commit records that the
// replica on broker id does not have.
func (c *partitionChange) mayCommitWithout(id, leader int32) bool {
	switch {
	case leader == metadata.NoLeader:
		return false
	case !c.reportsProgress(leader):
		return !slices.Contains(c.elr, id)
	case c.news.progress != nil && c.news.progress.Commits:
		return true
	}
	return c.news.planned && c.old.InISR(id) && len(c.isr) >= min(c.minISR, len(c.replicas))
}

// mayHaveCommittedWithout reports whether the out-of-sync replica that d describes may have missed
// committed records, even if the partition's metadata does not show it. This can happen in two
// ways:
//   - min.insync.replicas was lowered, so that the remaining ISR became large enough to commit.
//   - The leader was allowed to commit by a controller that does not track replicas outside the
//     ISR.
func (c *partitionChange) mayHaveCommittedWithout(d metadata.Departure) bool {
	switch {
	case c.old.Leader == metadata.NoLeader:
		return false
	case !c.reportsProgress(c.old.Leader):
		return !slices.Contains(c.old.ELR, d.BrokerID)
	}
	return d.HasEnd() && d.LeaderEpoch == c.old.LeaderEpoch && len(c.old.ISR) >= min(c.minISR, len(c.old.Replicas))
}

// reportsProgress reports whether a broker, as a partition leader, asks the controller before it
// commits records that a former ISR member lacks. This is a gregor extension.
func (c *partitionChange) reportsProgress(broker int32) bool {
	b := c.image.Broker(broker)
	return b != nil && b.Features[logreport.Feature].Max >= logreport.ProgressLevel
}

// noteProgress updates d, the metadata entry of a replica outside the ISR, with the log end offset
// that the leader has reported. All records that were committed while the replica was in the ISR
// lie below this offset.
//
// It skips a replica that is leaving the ISR in this very change. The leader treats that replica as
// in sync until the controller's response arrives, so the offset could be too low.
//
// An offset that is already stored is replaced if a later leader has a shorter log. The records
// that the later leader lacks were never committed.
func (c *partitionChange) noteProgress(d *metadata.Departure) {
	p := c.news.progress
	if p == nil || c.old.InISR(d.BrokerID) {
		return
	}
	if !d.HasEnd() || p.EndOffset < d.EndOffset || p.LastEpoch >= 0 && p.LastEpoch < d.LastEpoch {
		d.EndOffset, d.LastEpoch, d.LeaderEpoch = p.EndOffset, p.LastEpoch, c.old.LeaderEpoch
	}
}

// editDeparture registers a function that modifies the metadata.Departure of the given broker's
// replica. A Departure describes the log of a replica outside the ISR. The function is called only
// if this change produces a Departure for the replica.
func (c *partitionChange) editDeparture(broker int32, edit func(*metadata.Departure)) {
	c.news.edit = func(d *metadata.Departure) {
		if d.BrokerID == broker {
			edit(d)
		}
	}
}

// isIntact reports whether a replica outside the ISR, described by d, still has all committed
// records. That requires two things:
//   - No record was committed without the replica.
//   - The replica has lost nothing in a restart. This is certain if d has the broker's current
//     incarnation id, because a controller updates that id only after a restart without loss.
//
// If the controller does not support such updates, every restart counts as a loss.
func (c *partitionChange) isIntact(d metadata.Departure) bool {
	b := c.image.Broker(d.BrokerID)
	return b != nil && !d.Behind && !d.Incarnation.IsZero() && d.Incarnation == b.Incarnation
}

// noteRestart updates a replica's [metadata.Departure] after its broker has restarted. If the
// replica still has all committed records, it stores the broker's new incarnation id as proof; see
// isIntact. Otherwise it clears the id.
func (c *partitionChange) noteRestart(start brokerStart) {
	c.news.intact = start.intact && start.hasDir(c.old.Dir(start.broker))
	c.editDeparture(start.broker, func(d *metadata.Departure) {
		if c.news.intact && c.isIntact(*d) {
			d.Incarnation = start.incarnation
		} else {
			d.Incarnation = metadata.ZeroUUID
		}
	})
}

// reaches reports whether the log l contains all committed records below d.EndOffset.
//
// The d argument describes a leader's log at some time after a replica had left the ISR. It has the
// leader's epoch (LeaderEpoch), its log end (EndOffset) and the epoch of its last record
// (LastEpoch). l may have diverged from that log, so the answer depends on l's last leader epoch:
//   - Equal to d.LastEpoch or d.LeaderEpoch: the logs agree, so their end offsets are compared.
//   - Above d.LeaderEpoch: l was copied from a later leader, which had all committed records.
//   - Between the two: l has records that the leader never had, so its length proves nothing.
func (l replicaLog) reaches(d metadata.Departure) bool {
	switch {
	case l.state != logPresent || l.holeEnd > 0 || !d.HasEnd():
		return false
	case l.lastEpoch > d.LeaderEpoch, d.EndOffset == 0:
		return true
	}
	sameLog := l.lastEpoch == d.LastEpoch || l.lastEpoch == d.LeaderEpoch || l.lastEpoch < 0
	return sameLog && l.endOffset >= d.EndOffset
}

// isProvenComplete reports whether the replica on broker id is certain to have all committed
// records. It compares the broker's report about that log with what the metadata recorded when
// replicas left the ISR (metadata.Departure).
func (c *partitionChange) isProvenComplete(id int32) bool {
	l := c.logOf(id)
	if l.state != logPresent || l.holeEnd > 0 || id == c.unclean {
		return false
	}
	return slices.ContainsFunc(c.old.Departures, func(d metadata.Departure) bool {
		return d.BrokerID == id && c.isIntact(d) && !l.filling || !d.Behind && l.reaches(d)
	})
}

// isUnregistered reports whether the operator has unregistered the broker of a replica, and so
// declared that it will not return. A missing registration alone does not prove that, because no
// broker is registered after a recovery of the metadata.
func isUnregistered(image *metadata.Image, p *metadata.Partition, broker int32) bool {
	d, _ := p.Departure(broker)
	return d.Unregistered && image.Broker(broker) == nil
}
