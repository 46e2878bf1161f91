package controller

import (
	"slices"

	"gregor/internal/metadata"
)

// election says which replicas may become leader.
type election int8

const (
	// electOnline keeps the leader while it can lead. Otherwise it elects another member of the
	// ISR.
	electOnline election = iota
	// electPreferred elects the first replica if it is in the ISR, and has no blocked listener.
	electPreferred
	// electUnclean elects the most complete live replica if none in the ISR can lead. This may lose
	// records.
	electUnclean
	// electForced is like electUnclean, but is requested by the operator. It does not wait for
	// brokers that have not yet reported where their logs end.
	electForced
)

// none is the broker id that stands for "no broker".
const none int32 = -1

// partitionChange computes a PartitionChangeRecord. The caller gets a partitionChange from
// changeOf, and sets the target replicas or ISR. The record method then derives the leader, the ELR
// and the epochs.
//
// The invariant is that every member of the ISR and of the ELR has all committed records, so
// electing any of them loses nothing. For the ELR, see the eligible method. For the ISR, there are
// two reasons:
//   - A leader commits a record only when the whole ISR has it.
//   - A leader keeps waiting for a replica until the replica's removal from the ISR is committed in
//     the metadata log.
//
// A replica that may have lost records in a crash must leave both sets. The caller names its broker
// in the unclean field. As an exception, the last member of an ISR stays there if the cluster lacks
// the ELR feature; see keepLastInISR.
type partitionChange struct {
	topic metadata.UUID
	id    int32
	old   *metadata.Partition

	// The following fields are the target state. changeOf initializes them with the current state.
	replicas, adding, removing []int32
	isr                        []int32
	recovery                   metadata.LeaderRecoveryState
	// dir returns the new log directory of a replica. If dir is nil, replicas keep their
	// directories.
	dir         func(broker int32) metadata.UUID
	unclean     int32 // a broker that may have lost records, or none
	logReplaced bool  // a replica lost its log and gets a new one
	notLast     int32 // a broker that must not count as the last leader, or none
	// staysInISR lets a broker that may have lost records (see the field unclean) remain electable
	// if it is the last member of the ISR. Kafka does the same without the ELR feature.
	staysInISR bool
	news       departureUpdate

	image    *metadata.Image
	sessions map[int32]*session
	election election
	// successor, unless it is none, takes over from a leader that could go on. See blocked.go.
	successor int32
	// isLive reports whether a broker is active after this change.
	isLive func(broker int32) bool
	// canLead is like isLive, but also requires the replica's log directory to be usable.
	canLead    func(broker int32) bool
	logOf      func(broker int32) replicaLog
	defaultDir func(broker int32) metadata.UUID
	minISR     int
	hasELR     bool // the cluster keeps eligible leader replicas (KIP-966)
	// hasDirs is true if the metadata.version stores the log directory of each replica (KIP-858).
	hasDirs   bool
	bumpEpoch bool // removing a replica from the ISR increases the leader epoch, as before metadata.version 3.6

	// elr is the new ELR, as computed by [partitionChange.record].
	elr []int32
}

// changeOf returns a partitionChange that starts from the partition's current state and its topic's
// election settings.
func (m *machine) changeOf(e env, at partitionAt) *partitionChange {
	image := m.hard.image
	c := &partitionChange{
		topic: at.topic.ID, id: at.id, old: at.p, image: image, sessions: m.soft.sessions,
		replicas: at.p.Replicas, adding: at.p.Adding, removing: at.p.Removing,
		isr: at.p.ISR, recovery: at.p.RecoveryState, unclean: none, notLast: none, successor: none,
		logOf:  func(broker int32) replicaLog { return m.logOf(e, at, broker) },
		isLive: m.hard.isActive, canLead: m.withDir(at.p, m.hard.isActive), defaultDir: m.defaultDir, minISR: at.minISR,
		hasELR: image.HasELR(), hasDirs: image.HasDirectories(), bumpEpoch: image.HasISRShrinkEpoch(),
	}
	if at.rules.unclean {
		c.election = electUnclean
	}
	return c
}

// appendTo appends the PartitionChangeRecord for c to records, unless c changes nothing.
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
	// The partition has no leader, and its ISR only names the last leader, which may have lost
	// records. Remove that broker from the ISR, so that the election does not mistake it for an
	// in-sync replica.
	if hasDoubtfulISR(c.old) {
		c.isr = difference(c.isr, c.old.ISR)
	}
	// The order matters. Completing a reassignment removes replicas, which must neither enter the
	// ELR nor be elected. The ELR depends on the resulting ISR, and the election depends on both.
	c.completeReassignment()
	c.elr = c.eligible()

	leader, unclean := c.elect()
	// Setting r.Leader starts a new leader epoch, even if the broker stays the same. The new epoch
	// fences the requests of the old leader, and makes followers check where their logs diverge.
	if leader != c.old.Leader || unclean {
		r.Leader = leader
	}
	switch {
	// The new leader's log now defines the partition. Other replicas may have different records at
	// the same offsets, so none may stay in the ISR or the ELR. They rejoin after they have
	// truncated and caught up.
	case unclean:
		c.isr, c.elr = []int32{leader}, nil
		c.recovery = metadata.LeaderRecovering
		c.forgetLostDir(leader)
	// A leader from the ELR has all committed records, and forms the new ISR alone. The other
	// members of the ELR stay eligible as long as that ISR is too small to commit.
	case slices.Contains(c.elr, leader):
		c.isr, c.elr = []int32{leader}, without(c.elr, leader)
		if c.minISR == 1 || !c.hasELR {
			// The leader may now commit records that the rest of the ELR lacks.
			c.elr = nil
		}
	}
	if r.Leader == metadata.NoLeaderChange && !containsAll(c.replicas, c.old.Replicas) {
		// Start a new leader epoch, so that a removed replica cannot continue to fetch.
		r.Leader = c.old.Leader
	}
	if r.Leader == metadata.NoLeaderChange && c.logReplaced {
		// A replica has lost its log. Start a new leader epoch, so that the leader forgets how far
		// that replica had fetched. Otherwise the leader could add the replica to the ISR because
		// of records that it no longer has.
		r.Leader = c.old.Leader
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
	// A cancelled reassignment may put a replica that was never in sync into the ISR. Electing that
	// replica is unclean too.
	unclean = unclean || leader != metadata.NoLeader && c.recovery == metadata.LeaderRecovering && !isKnownComplete(c.old, leader)
	r.LeaderComplete = c.isProvenCompleteLeader(leader, unclean)
	r.ComesBackShort = c.old.IsComingBack() && c.election == electForced && leader != metadata.NoLeader && leader != c.completeAfterTrash()
	departuresChanged := c.setDepartures(r, leader, unclean)
	if isNoChange(r) && !departuresChanged {
		return nil
	}
	return r
}

// keepLastInISR sets the ISR and the recovery state of a partition without a leader.
//
// Without the ELR feature, the ISR keeps its last member, because no other replica is known to have
// all committed records. If that member may have lost records, one of three things happens (see
// completeness.go):
//   - It is removed, which leaves the ISR empty.
//   - It stays, and the partition is marked RECOVERING. The ISR then only tells who led last.
//   - It stays and can be elected, if staysInISR is set.
func (c *partitionChange) keepLastInISR() {
	doubtful := hasDoubtfulISR(c.old)
	if len(c.isr) == 0 && (doubtful || !c.hasELR) {
		c.isr = without(c.old.ISR, c.notLast)
		doubtful = doubtful || slices.Contains(c.isr, c.unclean) && !c.staysInISR
		// The last ISR member may also lack records if the partition is tiered and still
		// RECOVERING. That broker stopped leading before it had confirmed that its log covers the
		// records in the remote tier.
		doubtful = doubtful || c.old.RecoveryState == metadata.LeaderRecovering && c.isTiered()
	}
	switch {
	case len(c.isr) == 0:
	// The second condition covers a cancelled reassignment, which may put a replica that was never
	// in sync into the ISR.
	case doubtful, !containsAll(c.old.ISR, c.isr):
		c.recovery = metadata.LeaderRecovering
	// The last member of the ISR has all committed records. That holds even if it originally became
	// leader in an unclean election.
	default:
		c.recovery = metadata.LeaderRecovered
	}
}

// forgetLostDir resets the new leader's log directory assignment to the default if its log was
// lost, so that the broker can create a new log.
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

// completeReassignment ends a reassignment if enough of its target replicas are in the ISR.
func (c *partitionChange) completeReassignment() {
	if len(c.adding)+len(c.removing) == 0 {
		return
	}
	isr := difference(c.isr, c.removing)
	replicas := difference(c.replicas, c.removing)
	// Determine which replicas must be in the ISR before the old ones are removed. If there are at
	// least as many new replicas as removed ones, it is enough that the new ones are in sync. The
	// number of in-sync copies then cannot fall.
	//
	// Otherwise all remaining replicas must be in sync, because the removed ones may be the only
	// up-to-date copies besides the leader.
	//
	// A replica can be in both adding and removing, if an earlier, unfinished reassignment has
	// added it. It counts as removed, and not as new.
	needed := difference(c.adding, c.removing)
	if len(needed) < len(c.removing) {
		needed = replicas
	}
	if len(isr) == 0 || len(replicas) == 0 || !containsAll(isr, needed) {
		return
	}
	c.isr, c.replicas, c.adding, c.removing = isr, replicas, nil, nil
}

// eligible returns the new ELR (KIP-966): the replicas that left the ISR when it was, or became,
// smaller than min.insync.replicas. If the feature is disabled, an existing ELR is kept only while
// the ISR is empty.
func (c *partitionChange) eligible() []int32 {
	// Clear the ELR as soon as the ISR reaches min.insync.replicas. From then on, the leader may
	// commit records that the ELR members lack. Below the minimum, it commits only records that
	// every replica has, so the ELR members still have all committed records.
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

// elect returns the new leader, or NoLeader. unclean is true if the leader comes from neither the
// ISR nor the ELR.
func (c *partitionChange) elect() (leader int32, unclean bool) {
	if c.old.IsComingBack() {
		return c.electAfterTrash()
	}
	if c.election == electPreferred && c.isElectableAndOpen(c.replicas[0]) {
		return c.replicas[0], false
	}
	if c.isElectable(c.successor) {
		return c.successor, false
	}
	if c.isElectable(c.old.Leader) {
		return c.old.Leader, false
	}
	if i := slices.IndexFunc(c.replicas, c.isElectableAndOpen); i >= 0 {
		return c.replicas[i], false
	}
	if i := slices.IndexFunc(c.replicas, c.isElectable); i >= 0 {
		return c.replicas[i], false
	}
	// No member of the ISR or the ELR can lead. First try to choose a leader by comparing the log
	// ends that the brokers have reported. This keeps every committed record that still exists on
	// some replica. As a last resort, elect a live replica, provided that the topic's setting or
	// the operator allows an unclean election.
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

// isElectable reports whether a replica can lead without losing records: it is in the ISR or, if
// that is empty, an eligible leader replica.
func (c *partitionChange) isElectable(id int32) bool {
	return (slices.Contains(c.isr, id) || len(c.isr) == 0 && slices.Contains(c.elr, id)) && c.canLead(id)
}

// setLastKnown records the last leader when the ISR becomes empty, and clears it when there is a
// leader again.
func (c *partitionChange) setLastKnown(r *metadata.PartitionChangeRecord, leader int32) {
	last := c.old.Leader
	if last == metadata.NoLeader && len(c.old.ISR) == 1 {
		last = c.old.ISR[0] // the partition lost its leader before the ELR feature was enabled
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
	return !slices.ContainsFunc(members, func(m int32) bool { return !slices.Contains(set, m) })
}

// difference returns the members of set that are not in removed, in the same order.
func difference[T comparable](set, removed []T) []T {
	if len(removed) == 0 {
		return set
	}
	return slices.DeleteFunc(slices.Clone(set), func(m T) bool { return slices.Contains(removed, m) })
}

// without returns a new slice without member.
func without(set []int32, member int32) []int32 { return difference(set, []int32{member}) }
