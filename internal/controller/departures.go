package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// A metadata.Departure describes a replica that has left the ISR. Elections rely on two invariants,
// which this file maintains.
//
// First, while the Behind flag is false, no record was committed without the replica:
//   - The replica had all committed records when it left the ISR.
//   - A leader that has not yet seen the smaller ISR still waits for the replica.
//   - A leader that has seen it commits nothing new until Behind is set in the metadata log.
//   - If the leader's broker does not follow this protocol, Behind is set at once.
//
// Second, all records that were committed before the replica fell behind are below EndOffset. That
// offset is reported by a leader that had already seen the smaller ISR, so no later commit relied
// on the replica.

// departureUpdate contains new information about the replicas outside the ISR, which a partition
// change stores in their metadata.Departure entries. The zero value adds no information.
type departureUpdate struct {
	// progress is the end of the leader's log, as reported in its AlterPartition request.
	progress *logreport.Progress
	// planned is true if replicas leave the ISR in a controlled shutdown. The metadata then records
	// at once that they may miss committed records (Departure.Behind). Otherwise the leader would
	// have to ask the controller to record that before its next commit, and the controller may be
	// the node that is stopping.
	planned bool
	// edit, if not nil, modifies the metadata.Departure of each replica outside the ISR.
	// setDepartures calls edit before it makes its own updates.
	edit func(*metadata.Departure)
	// intact applies if the change is caused by a broker's unclean shutdown
	// (partitionChange.unclean). It is true if that broker reports that its log has lost nothing.
	intact bool
}

// neverInSync returns the metadata.Departure for a new replica that has never been in the ISR, so
// that no commit has relied on it.
func neverInSync(broker int32) metadata.Departure {
	return metadata.Departure{BrokerID: broker, Behind: true, LastEpoch: -1}
}

// isKnownComplete reports whether the ISR or the ELR guarantees that a replica has all committed
// records.
func isKnownComplete(p *metadata.Partition, id int32) bool {
	return p.InISR(id) && !hasDoubtfulISR(p) || slices.Contains(p.ELR, id)
}

// setDepartures adds to r what is known about the log of each replica outside the ISR, such as its
// end offset and whether it has missed commits (a metadata.Departure). If there is no leader, it
// does so for all replicas. It reports whether any of these entries has changed. The caller must
// have computed the new ISR and ELR.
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
		// After an unclean election the end offset is meaningless, because the new leader may have
		// different records below it.
		if unclean {
			d.EndOffset = -1
		}
		if slices.Contains(c.elr, id) || slices.Contains(c.isr, id) && c.recovery == metadata.LeaderRecovered {
			// Membership in the ISR or the ELR already guarantees that the replica has all
			// committed records. So do not store the broker's incarnation id, which would need a
			// new metadata record after every clean restart.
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
		// The replica left the ISR under a controller that does not track such replicas, so assume
		// that it has missed committed records. The exception is a partition in which no replica is
		// known to be complete. There the replica may have left only because it restarted.
		d.Behind = !inRecovery(c.old)
	}
	if b := c.image.Broker(id); b != nil && isKnownComplete(c.old, id) {
		d.Incarnation = b.Incarnation
	}
	return d
}

// mayCommitWithout reports whether the leader after the change may commit records that a replica
// lacks.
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

// mayHaveCommittedWithout reports whether the leader may have committed records without the
// out-of-sync replica that d describes, although the partition's metadata does not say so. That can
// happen in two ways:
//   - min.insync.replicas was lowered, so that the remaining ISR could commit.
//   - A controller that does not track replicas outside the ISR allowed the leader to commit.
func (c *partitionChange) mayHaveCommittedWithout(d metadata.Departure) bool {
	switch {
	case c.old.Leader == metadata.NoLeader:
		return false
	case !c.reportsProgress(c.old.Leader):
		return !slices.Contains(c.old.ELR, d.BrokerID)
	}
	return d.HasEnd() && d.LeaderEpoch == c.old.LeaderEpoch && len(c.old.ISR) >= min(c.minISR, len(c.old.Replicas))
}

// reportsProgress reports whether a broker, as a leader, asks the controller before it commits
// records without a replica.
func (c *partitionChange) reportsProgress(broker int32) bool {
	b := c.image.Broker(broker)
	return b != nil && b.Features[logreport.Feature].Max >= logreport.ProgressLevel
}

// noteProgress stores the log end that the leader has reported in d, which describes a replica
// outside the ISR. All records committed with that replica's help are below this offset.
//
// It skips a replica that leaves the ISR in this very change, because the leader keeps committing
// records with its help until the response arrives. It replaces a stored offset if a later leader
// has a shorter log, because the old offset then covered uncommitted records.
func (c *partitionChange) noteProgress(d *metadata.Departure) {
	p := c.news.progress
	if p == nil || c.old.InISR(d.BrokerID) {
		return
	}
	if !d.HasEnd() || p.EndOffset < d.EndOffset || p.LastEpoch >= 0 && p.LastEpoch < d.LastEpoch {
		d.EndOffset, d.LastEpoch, d.LeaderEpoch = p.EndOffset, p.LastEpoch, c.old.LeaderEpoch
	}
}

// editDeparture registers a function that modifies what this change records about the given
// broker's replica outside the ISR (its metadata.Departure). The function is not called if the
// replica gets no such entry.
func (c *partitionChange) editDeparture(broker int32, edit func(*metadata.Departure)) {
	c.news.edit = func(d *metadata.Departure) {
		if d.BrokerID == broker {
			edit(d)
		}
	}
}

// isIntact reports whether a replica outside the ISR still has all committed records. That requires
// two things:
//   - No record was committed without the replica.
//   - Its log has lost nothing in a restart. The proof is that d contains the broker's current
//     incarnation id. So the result is false if the broker restarted under a controller that does
//     not update d.
func (c *partitionChange) isIntact(d metadata.Departure) bool {
	b := c.image.Broker(d.BrokerID)
	return b != nil && !d.Behind && !d.Incarnation.IsZero() && d.Incarnation == b.Incarnation
}

// noteRestart records a broker's restart in the metadata.Departure of its replica. If the log has
// lost nothing, that entry gets the broker's new incarnation id. Otherwise its incarnation id is
// cleared.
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

// reaches reports whether the log l contains all committed records below d.EndOffset. That offset
// is the log end that a leader reported after a replica had left the ISR.
//
// l may have diverged from that leader's log, so the answer depends on l's last leader epoch:
//   - If it is the epoch of that leader's last record (d.LastEpoch), or that leader's own epoch
//     (d.LeaderEpoch), the logs agree, and their end offsets can be compared.
//   - If it is later, l was copied from a later leader, which had all committed records.
//   - If it is between the two, l has records that the leader never had, and its length proves
//     nothing.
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

// isProvenComplete reports whether a replica's log, as its broker has described it, is certain to
// contain all committed records. The proof uses what the metadata recorded when replicas left the
// ISR (metadata.Departure).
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
