package group

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/protocol/ident"
)

// targetSoft is the in-memory state that a group uses to decide when to raise its epoch and compute
// a new target assignment.
type targetSoft struct {
	summary topicsSummary
	// summaryFor records what the summary was computed from, to detect when it is stale.
	summaryFor inputs

	assigning  bool  // a target assignment is being computed or stored
	assignedMs int64 // when the target was stored, by the monotonic clock
	movedMs    int64 // when the group epoch or the target assignment last changed
}

// updateEpoch raises the group epoch if changed is set, or if the inputs of the assignor have
// changed. See epoch_hash.go.
func (m *Machine) updateEpoch(g *epochGroup, changed bool) {
	m.planOf(g) // refreshes g.soft.plan, which epochRecord reads
	hash := m.stateHash(g)
	configs := m.assignmentConfigs(g)
	// Replacing a static member with its new instance takes several records. If a failover loses
	// the last record, the new member has no target assignment, although the hash is unchanged. So
	// also trigger a new assignment if there are fewer targets than members.
	incomplete := g.targetEpoch >= g.epoch && len(g.target) < len(g.members)
	if changed || incomplete || hash != g.topicsHash || !slices.Equal(configs, g.configs) {
		m.write(g.epochRecord(max(g.epoch, g.targetEpoch)+1, hash, configs))
		g.soft.movedMs = m.now
		m.countRebalance(g.kind.String())
	}
}

// maxInlineCost separates small assignments from large ones. Up to this cost, an assignment is
// computed in the event loop, so the heartbeat that triggers it gets the result at once. Larger
// ones are computed in the background. The limit corresponds to about 1,000 partitions, or less
// than a millisecond.
const maxInlineCost = 10_000

// memberCost is what each member adds to the cost of an assignment.
const memberCost = 30

// updateTarget starts to compute a new target assignment if the target is behind the group epoch,
// at most once in each assignment interval (KIP-1263). The caller must have just called
// updateEpoch.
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
	members := m.byNextHeartbeat(g, asking)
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
	m.startJob(cost, compute)
}

// leaveJoinEpoch raises a target assignment epoch of 0 to firstEpoch. Members must never receive
// epoch 0: they would send it back, and a heartbeat with epoch 0 means a join. A group has that
// epoch if it was upgraded from the classic protocol before its first rebalance.
func (m *Machine) leaveJoinEpoch(g *epochGroup) {
	if g.targetEpoch == joinEpoch {
		m.updateEpoch(g, true) // keep the group epoch above the target epoch, so that an assignment follows
		m.write(g.targetEpochRecord(firstEpoch, 0))
	}
}

// nextTarget is the target assignment that an assignor has computed from a snapshot of the group.
//
// The group may change, and its epoch rise, while the assignor runs. The target is stored anyway,
// with the epoch of the snapshot. Otherwise a group that changes faster than its assignor runs
// would never get a target.
//
// Storing a stale target is safe:
//   - The group epoch stays above the target epoch, so another assignment follows.
//   - Members that have left are skipped.
//   - Topics that a member no longer subscribes to are filtered out when its target is read.
type nextTarget struct {
	group *epochGroup
	epoch int32
	// members lists the group's members at the time when the assignor started.
	members []*epochMember
	tasks   []assign.Tasks // tasks[i] is the target of members[i]
}

// tasksPerWork is the number of assigned tasks that count as one unit of work. The event loop
// stores a large assignment in several steps, each limited to stepWork units.
const tasksPerWork = 4

// apply stores the target assignment of each member, and finally the target epoch. A large
// assignment is stored in several steps, with other events in between.
//
// Until the last step, some members have old targets and some have new ones, so a task may appear
// twice. It still cannot get two owners, because a member receives a task only if no other member
// currently holds it. After a failover in this phase, the new coordinator finds the target epoch
// below the group epoch, and assigns again.
func (n *nextTarget) apply(m *Machine) {
	g := n.group
	// Discard the assignment if the group was deleted, converted or emptied while the assignor ran.
	// Emptying a group raises its target epoch, so the second condition detects that case.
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

// storeTargetOf stores the target assignment that was computed for mb. A static member may have
// been replaced by a new instance during the computation. The new instance then gets the target,
// because replacing a static member triggers no new assignment.
func (m *Machine) storeTargetOf(g *epochGroup, mb *epochMember, tasks assign.Tasks) {
	for mb.successor != nil {
		mb = mb.successor
	}
	if g.members[mb.id] != mb {
		return
	}
	tasks = m.truncateToFit(g, mb, tasks)
	old, had := g.target[mb.id]
	if !had || !slices.Equal(old, tasks) {
		m.write(g.targetRecord(mb.id, tasks))
	}
}

// byNextHeartbeat returns the members in the order of their next expected heartbeat, so that the
// assignor gives a free partition to a member that picks it up soon. Overdue members come last,
// because they may be dead.
func (m *Machine) byNextHeartbeat(g *epochGroup, asking *epochMember) []*epochMember {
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

// These constants give an upper bound for the size of an assignment in a member's record. A topic
// or subtopology counts twice, because the record may list it under both the assigned partitions
// and the partitions being revoked.
const (
	storedPartitionBytes = 8 // the partition number and its assignment epoch
	storedSetBytes       = 16
	storedTopicBytes     = 2 * (16 + storedSetBytes)
)

// truncateToFit shortens a member's target assignment until it fits into one record of
// __consumer_offsets. The dropped partitions stay unassigned, which is logged as an error.
func (m *Machine) truncateToFit(g *epochGroup, mb *epochMember, ts assign.Tasks) assign.Tasks {
	room := m.maxRecordBytes() - len(g.id) - len(mb.id)
	for i, t := range ts {
		room -= storedPartitionBytes
		if i == 0 || ts[i-1].Set != t.Set || ts[i-1].Role != t.Role {
			room -= 2 * (len(t.Set) + storedSetBytes)
		}
		if room < 0 {
			m.logger.Error(
				"the assignment of a member does not fit into a record, so nobody reads some partitions; add members or raise the limit",
				"group", g.id, "member", mb.id, "unassigned", len(ts)-i, "setting", "max.message.bytes of "+ident.OffsetsTopic)
			m.noteOversized(oversizedKey{g.id, "member " + mb.id},
				"the assignment of a member does not fit into a record, so nobody reads some partitions",
				func() bool { return m.hasMembers(g) && g.members[mb.id] != nil })
			return ts[:i]
		}
	}
	m.noteFits(g.id, "member ", mb.id)
	return ts
}
