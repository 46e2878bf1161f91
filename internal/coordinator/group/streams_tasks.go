package group

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/coordinator/records"
)

// progress is what a member of a streams group has reported about the state on its disk. After a failover it reports again within
// streams.task.offset.interval.ms.
type progress struct {
	offsets, ends  map[assign.Task]int64 // sums over the changelogs of a task
	reports        bool                  // its client can report offsets: Kafka Streams from 4.4 on
	knowsEndpoints bool                  // it has got the list from this coordinator, whose epochs of it start anew
}

func (m *Machine) noteProgress(mb *epochMember, c Caller, req *kmsg.StreamsGroupHeartbeatRequest) {
	if mb.progress == nil {
		mb.progress = &progress{}
	}
	read := func(list []kmsg.TaskOffset, into *map[assign.Task]int64) {
		if list != nil {
			*into = make(map[assign.Task]int64, len(list))
		}
		for _, o := range list {
			(*into)[assign.Task{Set: o.SubtopologyID, Partition: o.Partition}] = o.Offset
		}
	}
	read(req.TaskOffsets, &mb.progress.offsets)
	read(req.TaskEndOffsets, &mb.progress.ends)
	mb.progress.reports = c.Version >= 1
}

// warmth is a copy of all that says which tasks a member may take over. It does not change, so a job may read it.
type warmth struct {
	progress    *progress // nil: it has not been heard of since the election
	assigned    assign.Tasks
	recoveryLag int64
	overdue     bool
}

func (m *Machine) warmthOf(g *epochGroup, mb *epochMember) warmth {
	settings := m.cluster.settings(g.id)
	w := warmth{assigned: mb.assigned, recoveryLag: settings.RecoveryLag}
	w.overdue = m.now-max(g.soft.assignedMs, m.electedAt.MonotonicMs) > 2*int64(settings.TaskOffsetIntervalMs)
	if mb.progress != nil {
		w.progress = new(*mb.progress)
	}
	return w
}

// isWarm reports whether a member may take over a task that runs elsewhere. A warm-up must end, so a member that cannot tell its lag, or
// has not done so for two intervals, counts as warm.
func (w warmth) isWarm(t assign.Task) bool {
	p := w.progress
	if p == nil || !p.reports {
		return p != nil
	}
	offset, hasOffset := p.offsets[t]
	if end, hasEnd := p.ends[t]; hasOffset && hasEnd && end != math.MaxInt64 {
		return end-offset <= w.recoveryLag
	}
	return w.assigned.Has(t.As(assign.Warmup)) && w.overdue
}

// hasWarmedUp reports whether a warm-up task of the member can become active, which takes a new assignment.
func (m *Machine) hasWarmedUp(g *epochGroup, mb *epochMember) bool {
	w := m.warmthOf(g, mb)
	return g.epoch == g.targetEpoch && slices.ContainsFunc(g.target[mb.id], func(t assign.Task) bool {
		return t.Role == assign.Warmup && w.isWarm(t.As(assign.Active))
	})
}

func (m *Machine) assignTasks(g *epochGroup, members []*epochMember) []assign.Tasks {
	_, run := m.taskAssignor(g, members)
	return run()
}

// taskAssignor takes a snapshot of a streams group, in time linear in its members. run computes the tasks of each member from that
// snapshot alone, so a job may call it. cost estimates its steps.
func (m *Machine) taskAssignor(g *epochGroup, members []*epochMember) (cost int64, run func() []assign.Tasks) {
	plan := m.planOf(g)
	if !isReady(plan) {
		none := make([]assign.Tasks, len(members))
		return 0, func() []assign.Tasks { return none }
	}
	settings := m.cluster.settings(g.id)
	subtopologies := g.topology.Subtopologies
	threads := make([]assign.Thread, len(members))
	warmths := make([]warmth, len(members))
	for i, mb := range members {
		threads[i] = assign.Thread{Process: mb.process, Tags: convert(settings.RackTags, mb.tag), Had: g.target[mb.id]}
		warmths[i] = m.warmthOf(g, mb)
	}
	for _, n := range plan.Tasks {
		cost += 50 * int64(n) * int64(1+settings.Standbys)
	}
	return cost, func() []assign.Tasks {
		app := assign.Application{Sizes: plan.Tasks, Stateful: map[string]bool{}, Standbys: settings.Standbys, Warmups: settings.Warmups}
		for _, s := range subtopologies {
			app.Stateful[s.ID] = len(s.Changelogs) > 0
		}
		for i, w := range warmths {
			threads[i].Ready = w.isWarm
			if w.progress != nil {
				threads[i].Stored = assign.Tasks(slices.Collect(maps.Keys(w.progress.offsets))).Sorted()
			}
		}
		return assign.Sticky(threads, app)
	}
}

// assignmentConfigs returns the settings whose change needs a new assignment.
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

func (p *profile) tag(key string) string {
	if i := slices.IndexFunc(p.tags, func(t records.KeyValue) bool { return t.Key == key }); i >= 0 {
		return p.tags[i].Value
	}
	return ""
}

// sortedPairs returns a copy that is sorted by key, or nil.
func sortedPairs(pairs []records.KeyValue) []records.KeyValue {
	return slices.SortedStableFunc(slices.Values(pairs), func(a, b records.KeyValue) int { return cmp.Compare(a.Key, b.Key) })
}
