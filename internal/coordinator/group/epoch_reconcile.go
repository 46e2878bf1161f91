package group

import (
	"slices"

	"gregor/internal/coordinator/group/assign"
)

// reconcile moves a member one step towards its target. It first gives up what it must, in its old epoch. Then it takes the epoch of the
// target, and each new task as soon as nobody else has it. So a task never has two owners. It reports whether the member's tasks have
// changed.
func (m *Machine) reconcile(g *epochGroup, mb *epochMember, owned assign.Tasks, resubscribed bool) (moved bool) {
	stillHas := func(ts assign.Tasks) bool {
		return len(ts) > 0 && (owned == nil || slices.ContainsFunc(owned, ts.HasInAnyRole))
	}
	atTarget := mb.state == settled && mb.epoch == g.targetEpoch
	if (atTarget || g.isBlocked(mb)) && !resubscribed || stillHas(mb.revoking) {
		return false
	}
	target := m.targetOf(g, mb)
	next := current{epoch: g.targetEpoch, previousEpoch: mb.epoch, since: mb.since}
	// A copy of the state is not given up if it only changes its role. It stays as it is until the new role is free.
	lost, _ := mb.assigned.Without(target).Split(func(t assign.Task) bool { return t.Role == assign.Active || !target.HasInAnyRole(t) })
	kept := mb.assigned.Without(lost)
	switch {
	case g.kind == Share:
		next.assigned = target
	case stillHas(lost):
		next.epoch = mb.epoch
		next.state = unrevoked
		next.assigned = kept
		next.revoking = lost
	default:
		_, taken := target.Without(kept).Split(func(t assign.Task) bool { return g.isFree(t, mb) })
		next.assigned = target.Without(taken)
		if len(taken) > 0 {
			_, waiting := kept.Without(target).Split(next.assigned.HasInAnyRole)
			next.state = unreleased
			next.assigned = append(next.assigned, waiting...).Sorted()
		}
	}
	moved = !slices.Equal(next.assigned, mb.assigned)
	if moved || next.epoch != mb.epoch || next.state != mb.state || !slices.Equal(next.revoking, mb.revoking) {
		m.write(g.currentRecord(mb.id, next))
		m.expectRevocation(g, mb)
	}
	mb.blocked = g.blockage()
	return moved
}

// blockage has everything that can end the wait of a member for tasks that others have.
type blockage struct {
	epoch, targetEpoch int32
	releases           int64
}

func (g *epochGroup) blockage() blockage {
	return blockage{epoch: g.epoch, targetEpoch: g.targetEpoch, releases: g.releases}
}

// isBlocked reports whether a member waits for tasks, and nothing has happened since it last tried to take them.
func (g *epochGroup) isBlocked(mb *epochMember) bool {
	return mb.state == unreleased && mb.blocked == g.blockage()
}

// targetOf returns the target of a member, without the tasks that have ended or that it has unsubscribed from since that was computed.
func (m *Machine) targetOf(g *epochGroup, mb *epochMember) assign.Tasks {
	target := g.target[mb.id]
	if g.epoch == g.targetEpoch {
		return target
	}
	if g.kind == Streams {
		if plan := m.planOf(g); isReady(plan) { // checkTasks would refuse a member that reports another task
			target, _ = target.Split(func(t assign.Task) bool { return t.Partition < plan.Tasks[t.Set] })
		}
		return target
	}
	s := g.subscriptionOf(mb)
	var subscribed assign.Tasks
	for set, partitions := range target.Sets(assign.Active) {
		t := m.cluster.Topics.TopicByID(topicID(set))
		if t != nil && s.has(t.Name) {
			subscribed = subscribed.Add(set, assign.Active, partitions)
		}
	}
	return subscribed
}

// isFree reports whether a member may get a task. One member at most has it active, and a process has it in one role at most.
func (g *epochGroup) isFree(t assign.Task, mb *epochMember) bool {
	return !slices.ContainsFunc(g.owners[t.As(assign.Active)], func(o *epochMember) bool {
		return o != mb && (t.Role == assign.Active && o.holds(t) || o.process == mb.process)
	})
}
