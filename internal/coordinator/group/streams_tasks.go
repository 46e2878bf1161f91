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

// isWarm reports whether a member may take over a task that runs elsewhere. A warm-up must end, so a member that cannot tell its lag, or
// has not done so for two intervals, counts as warm.
func (m *Machine) isWarm(g *epochGroup, mb *epochMember, t assign.Task) bool {
	p, settings := mb.progress, m.cluster.settings(g.id)
	if p == nil || !p.reports {
		return p != nil
	}
	offset, hasOffset := p.offsets[t]
	if end, hasEnd := p.ends[t]; hasOffset && hasEnd && end != math.MaxInt64 {
		return end-offset <= settings.RecoveryLag
	}
	return mb.assigned.Has(t.As(assign.Warmup)) && m.now-max(g.soft.assignedMs, m.electedAt.MonotonicMs) > 2*int64(settings.TaskOffsetIntervalMs)
}

// hasWarmedUp reports whether a warm-up task of the member can become active, which takes a new assignment.
func (m *Machine) hasWarmedUp(g *epochGroup, mb *epochMember) bool {
	return g.epoch == g.targetEpoch && slices.ContainsFunc(g.target[mb.id], func(t assign.Task) bool {
		return t.Role == assign.Warmup && m.isWarm(g, mb, t.As(assign.Active))
	})
}

func (m *Machine) assignTasks(g *epochGroup, members []*epochMember) []assign.Tasks {
	if !isReady(g.soft.plan) {
		return make([]assign.Tasks, len(members))
	}
	settings := m.cluster.settings(g.id)
	app := assign.Application{Sizes: g.soft.plan.Tasks, Stateful: map[string]bool{}, Standbys: settings.Standbys, Warmups: settings.Warmups}
	for _, s := range g.topology.Subtopologies {
		app.Stateful[s.ID] = len(s.Changelogs) > 0
	}
	return assign.Sticky(convert(members, func(mb *epochMember) assign.Thread {
		th := assign.Thread{
			Process: mb.process, Tags: convert(settings.RackTags, mb.tag), Had: g.target[mb.id],
			Ready: func(t assign.Task) bool { return m.isWarm(g, mb, t) },
		}
		if mb.progress != nil {
			th.Stored = assign.Tasks(slices.Collect(maps.Keys(mb.progress.offsets))).Sorted()
		}
		return th
	}), app)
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
