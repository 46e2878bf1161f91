package group

import (
	"slices"

	"gregor/internal/coordinator/group/assign"
)

// reconcile moves a member one step towards its target. It first gives up what it must, in its old epoch. Then it takes the epoch of the
// target, and each new task as soon as nobody else has it. So a task never has two owners.
func (m *Machine) reconcile(g *epochGroup, mb *epochMember, owned assign.Tasks, resubscribed bool) {
	stillHas := func(ts assign.Tasks) bool {
		return len(ts) > 0 && (owned == nil || slices.ContainsFunc(ts, owned.HasInAnyRole))
	}
	if mb.state == settled && mb.epoch == g.targetEpoch && !resubscribed || stillHas(mb.revoking) {
		return
	}
	target := m.targetOf(g, mb)
	next := current{epoch: g.targetEpoch, previousEpoch: mb.epoch, since: mb.since}
	// A copy of the state is not given up if it only changes its role. It stays as it is until the new role is free.
	kept, lost := mb.assigned.Split(func(t assign.Task) bool { return target.Has(t) || t.Role != assign.Active && target.HasInAnyRole(t) })
	switch {
	case g.kind == Share:
		next.assigned = target
	case stillHas(lost):
		next.epoch, next.state, next.assigned, next.revoking = mb.epoch, unrevoked, kept, lost
	default:
		next.assigned, _ = target.Split(func(t assign.Task) bool { return kept.Has(t) || g.isFree(t, mb) })
		if len(next.assigned) < len(target) {
			_, waiting := kept.Split(next.assigned.HasInAnyRole)
			next.state, next.assigned = unreleased, append(next.assigned, waiting...).Sorted()
		}
	}
	if next.epoch == mb.epoch && next.state == mb.state && slices.Equal(next.assigned, mb.assigned) && slices.Equal(next.revoking, mb.revoking) {
		return
	}
	m.write(g.currentRecord(mb.id, next))
	m.expectRevocation(g, mb)
}

// targetOf returns the target of a member, without the topics that it has unsubscribed from since that was computed.
func (m *Machine) targetOf(g *epochGroup, mb *epochMember) assign.Tasks {
	if g.kind == Streams || g.epoch == g.targetEpoch {
		return g.target[mb.id]
	}
	sets := m.subscription(g, mb)
	target, _ := g.target[mb.id].Split(func(t assign.Task) bool {
		_, subscribed := slices.BinarySearch(sets, t.Set)
		return subscribed
	})
	return target
}

// isFree reports whether a member may get a task. One member at most has it active, and a process has it in one role at most.
func (g *epochGroup) isFree(t assign.Task, mb *epochMember) bool {
	return !slices.ContainsFunc(g.owners[t.As(assign.Active)], func(o *epochMember) bool {
		return o != mb && (t.Role == assign.Active && o.holds(t) || o.process == mb.process)
	})
}
