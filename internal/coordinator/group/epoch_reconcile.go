package group

import (
	"slices"

	"gregor/internal/coordinator/group/assign"
)

// reconcile moves a member one step towards its target, and reports whether its tasks have changed.
// owned lists the tasks that the member reports, or is nil if it reports nothing.
//
// The member first revokes the tasks that are not in its target, and keeps its old epoch meanwhile.
// It then moves to the target epoch, and receives each new task as soon as the previous owner has
// released it.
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
	// Do not revoke a standby or warm-up task that the target assignment gives to the same member
	// in another role, for example as an active task. The member keeps the task in its old role
	// until it can take the new role.
	lost, _ := mb.assigned.Without(target).Split(func(t assign.Task) bool { return t.Role == assign.Active || !target.HasInAnyRole(t) })
	kept := mb.assigned.Without(lost)
	switch {
	case g.kind == Share:
		next.assigned = target
	case stillHas(lost):
		// The member may still be processing the tasks that it must give up. List them as being
		// revoked, so that no other member gets them until this member confirms the revocation or
		// is removed. The list is stored in the member's record, so a task cannot get two owners
		// after a failover either.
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
	mb.blocked = g.reconcileInputs()
	return moved
}

// reconcileInputs is a snapshot of three values: the group epoch, the epoch of the target
// assignment, and a counter that rises when a member releases tasks. A member that waits for other
// members' tasks cannot make progress until one of the three values changes.
type reconcileInputs struct {
	epoch, targetEpoch int32
	releases           int64
}

func (g *epochGroup) reconcileInputs() reconcileInputs {
	return reconcileInputs{epoch: g.epoch, targetEpoch: g.targetEpoch, releases: g.releases}
}

// isBlocked reports whether a member waits for tasks, and nothing has happened since it last tried
// to take them.
func (g *epochGroup) isBlocked(mb *epochMember) bool {
	return mb.state == unreleased && mb.blocked == g.reconcileInputs()
}

// targetOf returns a member's target assignment. If the group has changed since the assignment was
// computed, targetOf omits the tasks that no longer exist, or that the member no longer subscribes
// to.
func (m *Machine) targetOf(g *epochGroup, mb *epochMember) assign.Tasks {
	target := g.target[mb.id]
	if g.epoch == g.targetEpoch {
		return target
	}
	if g.kind == Streams {
		// Leave out the tasks whose partitions no longer exist. A heartbeat that reported such a
		// task would be refused.
		if plan := m.planOf(g); isReady(plan) {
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

// isFree reports whether task t may be assigned to mb now. A task may be active on only one member.
// Also, two members of the same Streams process must not have the same task, even as a standby.
func (g *epochGroup) isFree(t assign.Task, mb *epochMember) bool {
	return !slices.ContainsFunc(g.owners[t.As(assign.Active)], func(o *epochMember) bool {
		return o != mb && (t.Role == assign.Active && o.holds(t) || o.process == mb.process)
	})
}
