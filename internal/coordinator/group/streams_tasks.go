package group

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// These constants estimate the running time of the sticky assignor, in units of 10 to 100 ns (see
// coordinator.Job.Cost).
const (
	taskCost      = 40 // cost of each active or standby copy of a task
	tagCost       = 10 // additional cost of each rack tag
	knownTaskCost = 10 // cost of each task that a member had before, or has state for
)

// taskAssignor returns a function that computes the tasks of each member of a streams group, and an
// estimate of that function's cost. The function works on a snapshot of the group, so it may run in
// the background.
func (m *Machine) taskAssignor(g *epochGroup, members []*epochMember) (cost int64, run func() []assign.Tasks) {
	plan := m.planOf(g)
	if !isReady(plan) {
		none := make([]assign.Tasks, len(members))
		return 0, func() []assign.Tasks { return none }
	}
	settings := m.cluster.settings(g.id)
	index := g.topologyIndex()
	threads := make([]assign.Thread, len(members))
	snapshots := make([]warmupSnapshot, len(members))
	tags := make([][]records.KeyValue, len(members))
	stepsForTags := tagCost * int64(len(settings.RackTags))
	cost = int64(plan.TaskCount) * int64(1+settings.Standbys) * (taskCost + stepsForTags)
	for i, mb := range members {
		threads[i] = assign.Thread{Process: mb.process, Had: g.target[mb.id]}
		snapshots[i] = m.warmupSnapshotOf(g, mb)
		tags[i] = mb.tags
		cost += knownTaskCost*int64(len(threads[i].Had)+len(snapshots[i].offsets)) + stepsForTags
	}
	return cost, func() []assign.Tasks {
		app := assign.Application{Sizes: plan.Tasks, Stateful: map[string]bool{}, Standbys: settings.Standbys, Warmups: settings.Warmups}
		for set := range index.Changelogs {
			app.Stateful[set] = true
		}
		for i := range threads {
			threads[i].Ready = snapshots[i].isWarm
			threads[i].Stored = assign.Tasks(slices.Collect(maps.Keys(snapshots[i].offsets))).Sorted()
			for _, key := range settings.RackTags {
				value, _ := findTag(tags[i], key)
				threads[i].Tags = append(threads[i].Tags, value)
			}
		}
		return assign.Sticky(threads, app)
	}
}

// assignmentConfigs returns the settings of a streams group that affect its assignment. Changing
// any of them triggers a new assignment.
func (m *Machine) assignmentConfigs(g *epochGroup) []records.KeyValue {
	if g.kind != Streams {
		return nil
	}
	settings := m.cluster.settings(g.id)
	configs := []records.KeyValue{{Key: "num.standby.replicas", Value: strconv.Itoa(settings.Standbys)}}
	if len(settings.RackTags) > 0 {
		configs = append(configs, records.KeyValue{Key: "rack.aware.assignment.tags", Value: strings.Join(settings.RackTags, ",")})
	}
	return configs
}

func findTag(sorted []records.KeyValue, key string) (value string, found bool) {
	i, found := slices.BinarySearchFunc(sorted, key, func(t records.KeyValue, key string) int { return strings.Compare(t.Key, key) })
	if !found {
		return "", false
	}
	return sorted[i].Value, true
}

// sortedPairs returns a copy of pairs, sorted by key. It returns nil if there are no pairs.
func sortedPairs(pairs []records.KeyValue) []records.KeyValue {
	return slices.SortedStableFunc(slices.Values(pairs), func(a, b records.KeyValue) int { return cmp.Compare(a.Key, b.Key) })
}
