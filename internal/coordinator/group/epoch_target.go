package group

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/protocol/ident"
)

// targetSoft is the part of groupSoft that belongs to the group epoch and the target assignment.
type targetSoft struct {
	summary    topicsSummary
	summaryFor inputs // what summary was made from

	assigning  bool  // a target is being computed or stored
	assignedMs int64 // targetMs by the monotonic clock
	movedMs    int64 // when the epoch or the target last changed
}

// updateEpoch raises the group epoch if the assignment is stale, or if the caller has a reason of its own. See epoch_hash.go.
func (m *Machine) updateEpoch(g *epochGroup, changed bool) {
	m.planOf(g) // refreshes g.soft.plan, which epochRecord reads
	hash := m.stateHash(g)
	configs := m.assignmentConfigs(g)
	// A failover can cut the records that pass the tasks of a static member on. The hash does not show that.
	incomplete := g.targetEpoch >= g.epoch && len(g.target) < len(g.members)
	if changed || incomplete || hash != g.topicsHash || !slices.Equal(configs, g.configs) {
		m.write(g.epochRecord(max(g.epoch, g.targetEpoch)+1, hash, configs))
		g.soft.movedMs = m.now
		m.countRebalance(g.kind.String())
	}
}

// maxInlineCost is the highest cost of an assignment that the event loop computes itself, so that the heartbeat that asked for it is
// answered with it. That is about 1,000 partitions, and less than a millisecond.
const maxInlineCost = 10_000

// memberCost is what each member adds to the cost of an assignment.
const memberCost = 30

// updateTarget starts to compute the assignment of the group epoch, at most once in each assignment interval (KIP-1263). The caller has
// just called updateEpoch.
func (m *Machine) updateTarget(g *epochGroup, asking *epochMember) {
	if g.targetEpoch >= g.epoch || g.soft.assigning || m.now < g.soft.delayUntilMs {
		return
	}
	age := m.now - g.soft.assignedMs // negative if the clock of the previous coordinator was ahead
	if age >= 0 && age < int64(m.limits(g).AssignmentIntervalMs) {
		return
	}
	g.soft.assigning = true
	epoch := g.epoch
	members := m.nextToAsk(g, asking)
	snapshot := m.partitionAssignor
	if g.kind == Streams {
		snapshot = m.taskAssignor
	}
	cost, run := snapshot(g, members)
	cost += memberCost * int64(len(members))
	compute := func(context.Context) outcome {
		return &nextTarget{group: g, epoch: epoch, members: members, tasks: run()}
	}
	if cost <= maxInlineCost && !m.cluster.OffloadAll {
		compute(context.Background()).apply(m)
		return
	}
	m.start(cost, compute)
}

// leaveJoinEpoch raises a target epoch of 0, which a classic group has if it is upgraded before its first generation. A member that is
// told that epoch while it waits for an assignment would send it back, and that means a join.
func (m *Machine) leaveJoinEpoch(g *epochGroup) {
	if g.targetEpoch == joinEpoch {
		m.updateEpoch(g, true) // it stays above the target epoch, so an assignment follows
		m.write(g.targetEpochRecord(firstEpoch, 0))
	}
}

// nextTarget is the result of an assignor.
//
// The group goes on while a job runs, and its epoch may rise. The target is stored all the same, with the epoch of the snapshot: if it
// were dropped, a group whose members come and go faster than its assignor runs would never get one. That is the state that any group is in
// between a change and the next assignment. The group epoch is above the target epoch, so another assignment follows. Members that have
// left get nothing, and targetOf keeps from the others what they no longer subscribe to.
type nextTarget struct {
	group   *epochGroup
	epoch   int32
	members []*epochMember // of the snapshot
	tasks   []assign.Tasks // for each of members
}

// tasksPerWork is how many stored tasks count as one in stepWork.
const tasksPerWork = 4

// apply stores the targets of the members, a large one in steps with other events between them. The epoch comes last.
//
// Until then the stored targets are a mix of two assignments, in which a task may be twice. That gives no task two owners: a member takes
// one only when isFree says so, which looks at what members have and not at targets. A coordinator that loads such a mix finds the target
// epoch below the group epoch, and assigns again.
func (n *nextTarget) apply(m *Machine) {
	g := n.group
	// The group may have been deleted or converted. Or it has been empty, which raises the target epoch too.
	isWanted := func() bool { return m.epochGroups[g.id] == g && g.targetEpoch < n.epoch }
	storeMember := func(i int) (work int) {
		if !isWanted() {
			return 0
		}
		m.storeTargetOf(g, n.members[i], n.tasks[i])
		return len(n.tasks[i]) / tasksPerWork
	}
	m.inSteps(len(n.members), storeMember, func() {
		g.soft.assigning = false
		if !isWanted() {
			return
		}
		m.write(g.targetEpochRecord(n.epoch, m.wallMs))
		g.soft.assignedMs = m.now
		g.soft.movedMs = m.now
		m.logger.Info("group has a new assignment", "group", g.id, "epoch", n.epoch, "members", len(g.members), "assignor", m.assignor(g))
	})
}

// storeTargetOf stores the target of a member of the snapshot. A static member may have been replaced since, which raises no epoch. Then
// the target is that of its successor.
func (m *Machine) storeTargetOf(g *epochGroup, mb *epochMember, tasks assign.Tasks) {
	for mb.successor != nil {
		mb = mb.successor
	}
	if g.members[mb.id] != mb {
		return
	}
	tasks = m.storable(g, mb, tasks)
	old, had := g.target[mb.id]
	if !had || !slices.Equal(old, tasks) {
		m.write(g.targetRecord(mb.id, tasks))
	}
}

// nextToAsk orders the members by their next heartbeat, so that a free partition goes to one that learns of it soon. Members that are
// late come last: they may be dead.
func (m *Machine) nextToAsk(g *epochGroup, asking *epochMember) []*epochMember {
	asking.dueMs = m.now
	members := slices.AppendSeq(make([]*epochMember, 0, len(g.members)), maps.Values(g.members))
	slices.SortFunc(members, func(a, b *epochMember) int {
		if a.dueMs == b.dueMs {
			return cmp.Compare(a.id, b.id)
		}
		return cmp.Compare(uint64(a.dueMs-m.now), uint64(b.dueMs-m.now))
	})
	return members
}

// What a task takes in the record of a member at most. Each set may be listed twice there: kept and revoked.
const (
	storedPartitionBytes = 8 // its number and its epoch
	storedSetBytes       = 16
	storedTopicBytes     = 2 * (16 + storedSetBytes)
)

// storable cuts a target down to what fits into the member's record.
func (m *Machine) storable(g *epochGroup, mb *epochMember, ts assign.Tasks) assign.Tasks {
	room := m.maxRecordBytes() - len(g.id) - len(mb.id)
	for i, t := range ts {
		room -= storedPartitionBytes
		if i == 0 || ts[i-1].Set != t.Set || ts[i-1].Role != t.Role {
			room -= 2 * (len(t.Set) + storedSetBytes)
		}
		if room < 0 {
			m.logger.Error("the assignment of a member does not fit into a record, so nobody reads some partitions; add members or raise the limit",
				"group", g.id, "member", mb.id, "unassigned", len(ts)-i, "setting", "max.message.bytes of "+ident.OffsetsTopic)
			m.noteOversized(oversizedKey{g.id, "member " + mb.id}, "the assignment of a member does not fit into a record, so nobody reads some partitions",
				func() bool { return m.hasMembers(g) && g.members[mb.id] != nil })
			return ts[:i]
		}
	}
	m.noteFits(g.id, "member ", mb.id)
	return ts
}
