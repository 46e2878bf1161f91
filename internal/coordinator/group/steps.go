package group

import (
	"context"
	"maps"
	"slices"
)

// stepWork limits how much of a long operation runs before the event loop may handle other events.
// Each group, offset, member and record counts as one unit. A step takes about a millisecond.
const stepWork = 1000

// inSteps runs a long loop without blocking the coordinator's event loop. It calls visit for each
// index from 0 to n-1, and then calls finish. visit returns how much work it did, as the number of
// offsets or members examined. After every stepWork units, the loop pauses so that other events can
// be handled.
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

// forEachGroup is like inSteps, but visits the ids of all current groups in sorted order. A group
// may have been deleted by the time its id is visited.
func (m *Machine) forEachGroup(visit func(id string) (work int), finish func()) {
	ids := make([]string, 0, len(m.groups)+len(m.epochGroups))
	ids = slices.AppendSeq(ids, maps.Keys(m.groups))
	ids = slices.AppendSeq(ids, maps.Keys(m.epochGroups))
	m.forGroups(ids, visit, finish)
}

// forGroups is like forEachGroup, but visits only the given ids, which may be unsorted and contain
// duplicates.
func (m *Machine) forGroups(ids []string, visit func(id string) (work int), finish func()) {
	walk := groupWalk{visit: visit, finish: finish}
	if len(ids) <= stepWork {
		walk.ids = sortedSet(ids)
		walk.apply(m)
		return
	}
	const costOfSortingAnID = 5
	m.startJob(costOfSortingAnID*int64(len(ids)), func(context.Context) outcome {
		walk.ids = sortedSet(ids)
		return walk
	})
}

// groupWalk holds the arguments of forGroups, with the ids sorted. It is the result of the
// background job that sorts a long list of ids.
type groupWalk struct {
	ids    []string
	visit  func(id string) (work int)
	finish func()
}

func (w groupWalk) apply(m *Machine) {
	m.inSteps(len(w.ids), func(i int) int { return w.visit(w.ids[i]) }, w.finish)
}
