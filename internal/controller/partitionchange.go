package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// election says which replicas may become leader.
type election int8

const (
	// electOnline keeps the leader while it can lead. Otherwise it elects another member of the ISR.
	electOnline election = iota
	// electPreferred elects the first replica if it is in the ISR.
	electPreferred
	// electUnclean elects the most complete live replica if none in the ISR can lead. This may lose records.
	electUnclean
	// electForced is electUnclean on the operator's request. It waits for nobody.
	electForced
)

// none means no broker.
const none int32 = -1

// partitionChange computes the record that changes a partition. The caller sets what it wants. The leader, the
// eligible leader replicas and the epochs follow from that.
type partitionChange struct {
	topic metadata.UUID
	id    int32
	old   *metadata.Partition

	// The wanted state. changeOf sets it to the current state.
	replicas, adding, removing []int32
	isr                        []int32
	recovery                   metadata.LeaderRecoveryState
	dir                        func(broker int32) metadata.UUID // nil: replicas keep their log directories
	unclean                    int32                            // a broker that may have lost records, or none
	logReplaced                bool                             // a replica lost its log and gets a new one
	notLast                    int32                            // a broker that must not count as the last leader, or none
	// staysInISR says that the unclean broker stays as the last member of an ISR that cannot become empty, as in Kafka.
	staysInISR bool
	news       departureNews

	image      *metadata.Image
	election   election
	isLive     func(broker int32) bool // the broker may lead
	canLead    func(broker int32) bool // and the directory of its replica is online
	logOf      func(broker int32) replicaLog
	defaultDir func(broker int32) metadata.UUID
	minISR     int
	hasELR     bool // the cluster keeps eligible leader replicas (KIP-966)
	hasDirs    bool // records have log directories
	bumpEpoch  bool // removing a replica from the ISR increases the leader epoch, as before metadata.version 3.6

	elr []int32 // result
}

// changeOf starts a change of a partition with the rules of its topic.
func (m *machine) changeOf(e env, at partitionAt) *partitionChange {
	image := m.hard.image
	c := &partitionChange{
		topic: at.topic.ID, id: at.id, old: at.p, image: image,
		replicas: at.p.Replicas, adding: at.p.Adding, removing: at.p.Removing, isr: at.p.ISR, recovery: at.p.RecoveryState, unclean: none, notLast: none,
		logOf:  func(broker int32) replicaLog { return m.logOf(e, at, broker) },
		isLive: m.hard.isActive, canLead: m.withDir(at.p, m.hard.isActive), defaultDir: m.defaultDir, minISR: at.minISR,
		hasELR: image.HasELR(), hasDirs: image.HasDirectories(), bumpEpoch: image.HasISRShrinkEpoch(),
	}
	if at.rules.unclean {
		c.election = electUnclean
	}
	return c
}

// appendTo appends the record, if there is a change.
func (c *partitionChange) appendTo(records []metadata.Record) []metadata.Record {
	if r := c.record(); r != nil {
		return append(records, r)
	}
	return records
}

// record returns the record of the change, or nil if nothing changes.
func (c *partitionChange) record() *metadata.PartitionChangeRecord {
	r := metadata.NewPartitionChangeRecord()
	r.PartitionID, r.TopicID = c.id, c.topic
	if hasDoubtfulISR(c.old) {
		c.isr = difference(c.isr, c.old.ISR)
	}
	c.completeReassignment()
	c.elr = c.eligible()

	leader, unclean := c.elect()
	if leader != c.old.Leader || unclean {
		r.Leader = leader
	}
	switch {
	case unclean: // the new leader's log becomes the correct one
		c.isr, c.elr = []int32{leader}, nil
		c.recovery = metadata.LeaderRecovering
		c.forgetLostDir(leader)
	case slices.Contains(c.elr, leader): // it has all acknowledged records, so it alone is the new ISR
		c.isr, c.elr = []int32{leader}, without(c.elr, leader)
		if c.minISR == 1 || !c.hasELR {
			c.elr = nil // from now on it can acknowledge records alone
		}
	}
	if r.Leader == metadata.NoLeaderChange && !containsAll(c.replicas, c.old.Replicas) {
		r.Leader = c.old.Leader // new leader epoch, so that a removed replica cannot continue to fetch
	}
	if r.Leader == metadata.NoLeaderChange && c.logReplaced {
		r.Leader = c.old.Leader // new leader epoch, so that earlier fetches of the replica do not count for its new log
	}
	if !slices.Equal(c.elr, c.old.ELR) {
		r.EligibleLeaderReplicas = nonNil(c.elr)
	}
	if leader == metadata.NoLeader {
		c.keepLastInISR()
	}
	if !slices.Equal(c.isr, c.old.ISR) {
		r.ISR = nonNil(c.isr)
	}
	if c.bumpEpoch && r.Leader == metadata.NoLeaderChange && r.ISR != nil && !containsAll(r.ISR, c.old.ISR) {
		r.Leader = c.old.Leader
	}
	c.setLastKnown(r, leader)
	c.setAssignment(r)
	if c.recovery != c.old.RecoveryState {
		r.LeaderRecoveryState = int8(c.recovery)
	}
	// A cancelled reassignment may make a replica the leader that was never in sync.
	unclean = unclean || leader != metadata.NoLeader && c.recovery == metadata.LeaderRecovering && !isKnownComplete(c.old, leader)
	r.LeaderComplete = c.vouchesFor(leader, unclean)
	r.ComesBackShort = c.old.IsComingBack() && c.election == electForced && leader != metadata.NoLeader && leader != c.completeAfterTrash()
	departuresChanged := c.setDepartures(r, leader, unclean)
	if isNoChange(r) && !departuresChanged {
		return nil
	}
	return r
}

// keepLastInISR sets the ISR and the recovery state of a partition without a leader. Without eligible leader replicas,
// the ISR keeps its last member: only that one is known to have all records. If it may have lost some, it stays as the
// last leader, or not at all. See completeness.go for these forms.
func (c *partitionChange) keepLastInISR() {
	doubtful := hasDoubtfulISR(c.old)
	if len(c.isr) == 0 && (doubtful || !c.hasELR) {
		c.isr = without(c.old.ISR, c.notLast)
		doubtful = doubtful || slices.Contains(c.isr, c.unclean) && !c.staysInISR
		// The leader has not said that it has all records of the remote tier.
		doubtful = doubtful || c.old.RecoveryState == metadata.LeaderRecovering && c.isTiered()
	}
	switch {
	case len(c.isr) == 0:
	case doubtful, !containsAll(c.old.ISR, c.isr): // a cancelled reassignment may name a replica that was never in sync
		c.recovery = metadata.LeaderRecovering
	default: // it is complete, even if it once became leader by an unclean election
		c.recovery = metadata.LeaderRecovered
	}
}

// forgetLostDir lets a new leader that has lost its log choose another directory.
func (c *partitionChange) forgetLostDir(leader int32) {
	if c.logOf(leader).state != logLost {
		return
	}
	c.dir = func(id int32) metadata.UUID {
		if id == leader {
			return c.defaultDir(id)
		}
		return c.old.Dir(id)
	}
}

// completeReassignment ends a reassignment when its new replicas are in the ISR. A replica that stays may be out of sync: each one
// that leaves has a successor, so the ISR does not become smaller than it was without them. That does not hold if the partition
// gets fewer replicas, also by dropping one that an earlier, unfinished reassignment has added. Then all that remain must be in the ISR.
func (c *partitionChange) completeReassignment() {
	if len(c.adding)+len(c.removing) == 0 {
		return
	}
	isr := difference(c.isr, c.removing)
	replicas := difference(c.replicas, c.removing)
	needed := difference(c.adding, c.removing)
	if len(needed) < len(c.removing) {
		needed = replicas
	}
	if len(isr) == 0 || len(replicas) == 0 || !containsAll(isr, needed) {
		return
	}
	c.isr, c.replicas, c.adding, c.removing = isr, replicas, nil, nil
}

// eligible returns the eligible leader replicas (KIP-966): those that left the ISR when it was, or became, smaller
// than min.insync.replicas. In that state no acks=all write is acknowledged, so they have all acknowledged records.
// If the feature is disabled, only those are kept that are needed because the ISR is empty.
func (c *partitionChange) eligible() []int32 {
	if len(c.isr) >= min(c.minISR, len(c.replicas)) || len(c.isr) > 0 && !c.hasELR {
		return nil
	}
	from := c.old.ELR
	if c.hasELR && !hasDoubtfulISR(c.old) {
		from = slices.Concat(from, c.old.ISR)
	}
	var elr []int32
	for _, id := range from {
		if id != c.unclean && !slices.Contains(c.isr, id) && !slices.Contains(elr, id) && slices.Contains(c.replicas, id) {
			elr = append(elr, id)
		}
	}
	slices.Sort(elr)
	return elr
}

// elect returns the new leader, and whether it may lack records.
func (c *partitionChange) elect() (leader int32, unclean bool) {
	if c.old.IsComingBack() {
		return c.electAfterTrash()
	}
	if c.election == electPreferred && c.isElectable(c.replicas[0]) {
		return c.replicas[0], false
	}
	if c.isElectable(c.old.Leader) {
		return c.old.Leader, false
	}
	for _, id := range c.replicas {
		if c.isElectable(id) {
			return id, false
		}
	}
	if id := c.electByReports(); id != none {
		return id, true
	}
	if c.election == electUnclean || c.election == electForced {
		if id := c.electLive(); id != none {
			return id, true
		}
	}
	return metadata.NoLeader, false
}

// isElectable reports whether a replica can lead without losing records: it is in the ISR or, if that is empty, an
// eligible leader replica.
func (c *partitionChange) isElectable(id int32) bool {
	return (slices.Contains(c.isr, id) || len(c.isr) == 0 && slices.Contains(c.elr, id)) && c.canLead(id)
}

// setLastKnown records the last leader when the ISR becomes empty, and clears it when there is a leader again.
func (c *partitionChange) setLastKnown(r *metadata.PartitionChangeRecord, leader int32) {
	last := c.old.Leader
	if last == metadata.NoLeader && len(c.old.ISR) == 1 {
		last = c.old.ISR[0] // the partition lost its leader before the feature was enabled
	}
	if last == c.notLast {
		last = metadata.NoLeader
	}
	switch known := c.old.LastKnownELR; {
	case leader != metadata.NoLeader && len(known) > 0, slices.Contains(known, c.notLast):
		r.LastKnownELR = []int32{}
	case c.hasELR && r.ISR != nil && len(r.ISR) == 0 && last != metadata.NoLeader && !slices.Equal(known, []int32{last}):
		r.LastKnownELR = []int32{last}
	}
}

// setAssignment records changed replicas and their log directories.
func (c *partitionChange) setAssignment(r *metadata.PartitionChangeRecord) {
	moved := !slices.Equal(c.replicas, c.old.Replicas)
	if moved {
		r.Replicas = c.replicas
	}
	if c.hasDirs && (moved || c.dir != nil) {
		dirs := make([]metadata.UUID, len(c.replicas))
		for i, id := range c.replicas {
			switch {
			case c.dir != nil:
				dirs[i] = c.dir(id)
			case c.old.IsReplica(id):
				dirs[i] = c.old.Dir(id)
			default:
				dirs[i] = c.defaultDir(id)
			}
		}
		if !slices.Equal(dirs, c.old.Dirs) {
			r.Directories = dirs
		}
	}
	if !slices.Equal(c.removing, c.old.Removing) {
		r.RemovingReplicas = nonNil(c.removing)
	}
	if !slices.Equal(c.adding, c.old.Adding) {
		r.AddingReplicas = nonNil(c.adding)
	}
}

func isNoChange(r *metadata.PartitionChangeRecord) bool {
	return r.Leader == metadata.NoLeaderChange && r.ISR == nil && r.EligibleLeaderReplicas == nil && r.LastKnownELR == nil &&
		r.Replicas == nil && r.AddingReplicas == nil && r.RemovingReplicas == nil && r.Directories == nil &&
		r.LeaderRecoveryState == metadata.NewPartitionChangeRecord().LeaderRecoveryState
}

// nonNil returns an empty slice for nil: in a record, nil means that the field does not change.
func nonNil(ids []int32) []int32 {
	if ids == nil {
		return []int32{}
	}
	return ids
}

func containsAll(set, members []int32) bool {
	for _, m := range members {
		if !slices.Contains(set, m) {
			return false
		}
	}
	return true
}

// difference returns the members of set that are not in removed, in the same order.
func difference(set, removed []int32) []int32 {
	if len(removed) == 0 {
		return set
	}
	return slices.DeleteFunc(slices.Clone(set), func(m int32) bool { return slices.Contains(removed, m) })
}

// without returns a new slice without member.
func without(set []int32, member int32) []int32 { return difference(set, []int32{member}) }
