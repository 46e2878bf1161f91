package group

import (
	"context"
	"maps"
	"slices"
)

// stepWork is how much one decision does of a task that concerns many groups. A group, an offset, a member and a record each count
// as one. That takes about a millisecond.
const stepWork = 1000

// inSteps calls visit with each index below n, and then finish. If that is much work it takes several decisions, and other events
// are handled between them. visit returns how many offsets or members it has looked at.
func (m *Machine) inSteps(n int, visit func(index int) (work int), finish func()) {
	next := 0
	step := &timer{}
	step.fire = func() {
		for work := 0; next < n && work+len(m.out.Records) < stepWork; next++ {
			work += 1 + visit(next)
		}
		if next < n {
			m.timers.schedule(step, m.now, nil)
			return
		}
		finish()
	}
	step.fire()
}

// forEachGroup is inSteps for the sorted ids of all groups that exist now. A group may be gone when its turn comes.
func (m *Machine) forEachGroup(visit func(id string) (work int), finish func()) {
	ids := make([]string, 0, len(m.groups)+len(m.epochGroups))
	ids = slices.AppendSeq(ids, maps.Keys(m.groups))
	ids = slices.AppendSeq(ids, maps.Keys(m.epochGroups))
	m.forGroups(ids, visit, finish)
}

// forGroups is forEachGroup for some ids, in any order and perhaps repeated.
func (m *Machine) forGroups(ids []string, visit func(id string) (work int), finish func()) {
	walk := groupWalk{visit: visit, finish: finish}
	if len(ids) <= stepWork {
		walk.ids = sortedSet(ids)
		walk.apply(m)
		return
	}
	const costOfSortingAnID = 5
	m.start(costOfSortingAnID*int64(len(ids)), func(context.Context) outcome {
		walk.ids = sortedSet(ids)
		return walk
	})
}

// groupWalk is a call of forGroups whose ids are sorted.
type groupWalk struct {
	ids    []string
	visit  func(id string) (work int)
	finish func()
}

func (w groupWalk) apply(m *Machine) {
	m.inSteps(len(w.ids), func(i int) int { return w.visit(w.ids[i]) }, w.finish)
}
