package controller

import (
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"
)

// This file keeps the metadata.Departures of a partition true. Elections rely on two statements:
//
//  1. While a replica is not marked as behind, no record was committed without it. It had all committed records when it left the ISR. A
//     leader that does not know of that still waits for it, and one that does commits nothing new until the mark is in the metadata log
//     (storage/replica/isr_departures.go). For a leader that makes no such promise the mark is set at once.
//  2. The records that were committed before a replica fell behind are below its end offset. That offset comes from a leader who
//     already knew that the replica had left, so no commit that relied on the replica came later.

// departureNews is what an event says about replicas outside the ISR. The zero value says nothing.
type departureNews struct {
	// progress comes with a leader's change of the ISR.
	progress *logreport.Progress
	// planned says that replicas leave in a controlled shutdown. They are behind at once: the leader must not have to wait for a
	// controller, which may be the node that stops.
	planned bool
	// edit is called for each departure, before the departures of replicas that may have lost records are updated.
	edit func(*metadata.Departure)
	// intact says that partitionChange.unclean has lost nothing as far as its broker can tell.
	intact bool
}

// neverInSync returns the departure of a new replica that begins outside the ISR. No commit has relied on it.
func neverInSync(broker int32) metadata.Departure {
	return metadata.Departure{BrokerID: broker, Behind: true, LastEpoch: -1}
}

// isKnownComplete reports whether Kafka's own fields say that a replica has all committed records.
func isKnownComplete(p *metadata.Partition, id int32) bool {
	return p.InISR(id) && !hasDoubtfulISR(p) || slices.Contains(p.ELR, id)
}

// setDepartures puts the departures into the record, and reports whether one has changed. The ISR and the ELR must be final.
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
		if unclean { // the new leader may have other records at these offsets
			d.EndOffset = -1
		}
		if slices.Contains(c.elr, id) || slices.Contains(c.isr, id) && c.recovery == metadata.LeaderRecovered {
			// Kafka's fields say that it is complete. So a clean restart needs no record.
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

// departureOf returns what is known about a replica before the change.
func (c *partitionChange) departureOf(id int32) metadata.Departure {
	d, found := c.old.Departure(id)
	switch {
	case found:
		d.Behind = d.Behind || c.mayHaveCommittedWithout(d)
	case !c.old.IsReplica(id):
		return neverInSync(id)
	case !isKnownComplete(c.old, id):
		// It has left under a controller that keeps no departures. In a recovery, it may have left only because it restarted.
		d.Behind = !inRecovery(c.old)
	}
	if b := c.image.Broker(id); b != nil && isKnownComplete(c.old, id) {
		d.Incarnation = b.Incarnation
	}
	return d
}

// mayCommitWithout reports whether the leader after the change may commit records that a replica lacks.
func (c *partitionChange) mayCommitWithout(id, leader int32) bool {
	switch {
	case leader == metadata.NoLeader:
		return false
	case !c.tellsProgress(leader):
		return !slices.Contains(c.elr, id)
	case c.news.progress != nil && c.news.progress.Commits:
		return true
	}
	return c.news.planned && c.old.InISR(id) && len(c.isr) >= min(c.minISR, len(c.replicas))
}

// mayHaveCommittedWithout is mayCommitWithout for the time since the last record, in which min.insync.replicas may have been lowered.
// A leader that tells its progress may have told it to a controller that keeps no departures.
func (c *partitionChange) mayHaveCommittedWithout(d metadata.Departure) bool {
	switch {
	case c.old.Leader == metadata.NoLeader:
		return false
	case !c.tellsProgress(c.old.Leader):
		return !slices.Contains(c.old.ELR, d.BrokerID)
	}
	return d.HasEnd() && d.LeaderEpoch == c.old.LeaderEpoch && len(c.old.ISR) >= min(c.minISR, len(c.old.Replicas))
}

// tellsProgress reports whether a broker, as a leader, asks the controller before it commits records without a replica.
func (c *partitionChange) tellsProgress(broker int32) bool {
	b := c.image.Broker(broker)
	return b != nil && b.Features[logreport.Feature].Max >= logreport.ProgressLevel
}

// noteProgress gives a departure its end offset. A replica that leaves only now gets none: until the leader has the answer, it still
// commits records with that replica's help. An end is replaced if a later leader has less, because then it covered uncommitted records.
func (c *partitionChange) noteProgress(d *metadata.Departure) {
	p := c.news.progress
	if p == nil || c.old.InISR(d.BrokerID) {
		return
	}
	if !d.HasEnd() || p.EndOffset < d.EndOffset || p.LastEpoch >= 0 && p.LastEpoch < d.LastEpoch {
		d.EndOffset, d.LastEpoch, d.LeaderEpoch = p.EndOffset, p.LastEpoch, c.old.LeaderEpoch
	}
}

// editDeparture changes the departure of one replica, if it has one after the change.
func (c *partitionChange) editDeparture(broker int32, edit func(*metadata.Departure)) {
	c.news.edit = func(d *metadata.Departure) {
		if d.BrokerID == broker {
			edit(d)
		}
	}
}

// isIntact reports whether a replica that is not behind has lost nothing since it left the ISR. A registration at a controller that
// keeps no departures changes the incarnation, and so ends this.
func (c *partitionChange) isIntact(d metadata.Departure) bool {
	b := c.image.Broker(d.BrokerID)
	return b != nil && !d.Behind && !d.Incarnation.IsZero() && d.Incarnation == b.Incarnation
}

// noteRestart passes an intact log on to the next process of its broker.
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

// reaches reports whether a log has all committed records below the end offset of a departure.
//
// A log with the same last epoch is a copy of the same log. So is one that ends in the epoch of the leader who named the offset, and
// each later leader had all committed records. But an epoch between these two is one whose records that leader did not have.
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

// isProvenComplete reports whether the departures prove that a reported log has all committed records.
func (c *partitionChange) isProvenComplete(id int32) bool {
	l := c.logOf(id)
	if l.state != logPresent || l.holeEnd > 0 || id == c.unclean {
		return false
	}
	return slices.ContainsFunc(c.old.Departures, func(d metadata.Departure) bool {
		return d.BrokerID == id && c.isIntact(d) && !l.filling || !d.Behind && l.reaches(d)
	})
}

// isUnregistered reports whether the operator has said that the broker of a replica will not return. A missing registration alone does
// not say so: after a recovery of the metadata no broker has one.
func isUnregistered(image *metadata.Image, p *metadata.Partition, broker int32) bool {
	d, _ := p.Departure(broker)
	return d.Unregistered && image.Broker(broker) == nil
}
