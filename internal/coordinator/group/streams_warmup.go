package group

import (
	"math"
	"slices"
	"sort"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
)

// progress contains the changelog offsets that a member of a streams group has reported for its
// local state. A client reports only changes, so offsets may be missing after a coordinator
// failover. The maps are replaced and never modified, so a background job may read a copy of the
// struct.
//
// A Kafka Streams 4.4 member reports:
//   - an offset for each task with state in its process, except for the tasks that it is running
//   - an end offset for each task that it restores or keeps a copy of, or math.MaxInt64 if the end
//     is unknown (see [Measurement])
type progress struct {
	offsets, ends map[assign.Task]int64 // for each task, the sums of its changelog offsets and end offsets
	// warmups contains the progress of the member's warm-up tasks. Its keys have Task.Role set to
	// Active, so that they match the keys of the maps above.
	warmups map[assign.Task]warmupProgress
	reports bool // the client can report offsets, as Kafka Streams 4.4 and later do
	// knowsEndpoints is set once this coordinator has sent the group's Interactive Queries
	// endpoints to the member. The member's endpoint epoch cannot show this, because that epoch
	// restarts at 0 on each new coordinator.
	knowsEndpoints bool
}

// warmupProgress records the offset of a warm-up task, and when the task last made progress.
type warmupProgress struct{ offset, sinceMs int64 }

// A warm-up task may never catch up: its member may be stuck, or the rest of the changelog may
// consist of aborted records, which the member skips. So a warm-up ends after some time without
// progress. These constants give that time, in multiples of streams.task.offset.interval.ms.
const (
	intervalsWithUnknownLag = 2
	intervalsWithKnownLag   = 10
)

// warmupOffsetIntervalMs is the interval at which a member with a warm-up task is asked to report
// its offsets. The member sends them in heartbeats, so the heartbeat interval is a lower limit.
//
// The interval is short because some clients do not know their own lag, and so cannot announce that
// they have caught up. The coordinator finds out only from their next periodic report.
const warmupOffsetIntervalMs = 500

func warmupsIn(sorted assign.Tasks) assign.Tasks {
	return sorted[sort.Search(len(sorted), func(i int) bool { return sorted[i].Role >= assign.Warmup }):]
}

// readOffsets converts reported task offsets to a map, and refuses duplicates. It returns nil for a
// null list, which means "unchanged".
func readOffsets(list []kmsg.TaskOffset) (map[assign.Task]int64, *failure) {
	if list == nil {
		return nil, nil
	}
	offsets := make(map[assign.Task]int64, len(list))
	for i, o := range list {
		offsets[assign.Task{Set: o.SubtopologyID, Partition: o.Partition}] = o.Offset
		if len(offsets) <= i {
			return nil, fail(kerr.InvalidRequest, "Task offsets contain a duplicate entry for subtopology %s and partition %d.",
				o.SubtopologyID, o.Partition)
		}
	}
	return offsets, nil
}

// readProgress extracts the task offsets and end offsets from a heartbeat.
func readProgress(c Caller, req *kmsg.StreamsGroupHeartbeatRequest) (progress, *failure) {
	offsets, f := readOffsets(req.TaskOffsets)
	if f != nil {
		return progress{}, f
	}
	ends, f := readOffsets(req.TaskEndOffsets)
	return progress{offsets: offsets, ends: ends, reports: c.Version >= 1}, f
}

// noteProgress merges a report into the member's progress. If the member is rejoining, its earlier
// reports are discarded.
func (m *Machine) noteProgress(mb *epochMember, report progress, joins bool) {
	if mb.progress == nil {
		mb.progress = &progress{}
	}
	p := mb.progress
	p.reports = report.reports
	if report.offsets != nil || joins {
		p.offsets = report.offsets
	}
	if report.ends != nil || joins {
		p.ends = report.ends
	}
	m.watchWarmups(mb)
}

// watchWarmups records when each warm-up task of a member began or last made progress. A client
// pauses its warm-up tasks while it restores active tasks. They must not look stuck during that
// pause, so they are treated as making progress.
func (m *Machine) watchWarmups(mb *epochMember) {
	p := mb.progress
	before := p.warmups
	p.warmups = nil
	warmups := warmupsIn(mb.assigned)
	if len(warmups) == 0 {
		return
	}
	restoring := p.restoresAny(mb.assigned)
	p.warmups = make(map[assign.Task]warmupProgress, len(warmups))
	for _, t := range warmups {
		t = t.As(assign.Active)
		s, begun := before[t]
		if !begun || restoring || s.offset != p.offsets[t] {
			s = warmupProgress{p.offsets[t], m.now}
		}
		p.warmups[t] = s
	}
}

// restoresAny reports whether one of a member's active tasks is behind its changelogs.
func (p *progress) restoresAny(assigned assign.Tasks) bool {
	for t := range p.ends {
		if end, _ := knownOffset(p.ends, t); p.offsets[t] < end && assigned.Has(t) {
			return true
		}
	}
	return false
}

// knownOffset returns the offset that was reported for t. known is false if the offset is missing,
// negative or math.MaxInt64.
func knownOffset(reported map[assign.Task]int64, t assign.Task) (offset int64, known bool) {
	offset, known = reported[t]
	if !known || offset < 0 || offset == math.MaxInt64 {
		return 0, false
	}
	return offset, true
}

// lacksLag reports whether the member cannot compute the lag of a warm-up task, because it does not
// know the task's end offset.
//
// A member needs time to send its first offsets for a new task. So a task without any reported
// offset is ignored if its warm-up began after the timestamp graceMs.
func (p *progress) lacksLag(graceMs int64) bool {
	for t, s := range p.warmups {
		_, knowsEnd := knownOffset(p.ends, t)
		_, mentionsEnd := p.ends[t]
		_, mentionsOffset := p.offsets[t]
		if p.reports && !knowsEnd && (mentionsEnd || mentionsOffset || s.sinceMs <= graceMs) {
			return true
		}
	}
	return false
}

// warmupSnapshot contains the data needed to decide whether a member's state for a task has caught
// up with the changelog. It is immutable, so a background job may read it.
type warmupSnapshot struct {
	progress
	heard       bool // the member has sent a heartbeat to this coordinator
	measurement *Measurement
	settings    *Settings
	nowMs       int64
}

func (m *Machine) warmupSnapshotOf(g *epochGroup, mb *epochMember) warmupSnapshot {
	if mb.progress == nil {
		return warmupSnapshot{}
	}
	return warmupSnapshot{
		progress:    *mb.progress,
		heard:       true,
		measurement: m.recentMeasurement(g),
		settings:    m.cluster.settings(g.id),
		nowMs:       m.now,
	}
}

// isWarm reports whether the member has caught up enough to take over t from another member. A
// client that cannot report offsets always counts as caught up.
func (w *warmupSnapshot) isWarm(t assign.Task) bool {
	if !w.heard {
		return false
	}
	if !w.reports {
		return true
	}
	offset, knowsOffset := knownOffset(w.offsets, t)
	end, knowsEnd := knownOffset(w.ends, t)
	lag, knowsLag := end-offset, knowsEnd
	if !knowsEnd {
		lag, knowsLag = w.measurement.lag(t, offset)
	}
	if knowsLag && lag <= w.settings.RecoveryLag {
		return true
	}
	intervals := int64(intervalsWithUnknownLag)
	if knowsEnd && knowsOffset {
		intervals = intervalsWithKnownLag
	}
	s, isWarmup := w.warmups[t]
	return isWarmup && w.nowMs-s.sinceMs > intervals*int64(w.settings.TaskOffsetIntervalMs)
}

// hasWarmedUp reports whether a warm-up task of the member has caught up. If so, the group needs a
// new assignment to make the task active.
func (m *Machine) hasWarmedUp(g *epochGroup, mb *epochMember) bool {
	warmups := warmupsIn(g.target[mb.id])
	if g.epoch != g.targetEpoch || len(warmups) == 0 {
		return false
	}
	w := m.warmupSnapshotOf(g, mb)
	return w.settings.Warmups == 0 || slices.ContainsFunc(warmups, func(t assign.Task) bool { return w.isWarm(t.As(assign.Active)) })
}

// offsetIntervalMs returns how often a member must report its offsets.
func (m *Machine) offsetIntervalMs(g *epochGroup, mb *epochMember) int32 {
	interval := m.cluster.settings(g.id).TaskOffsetIntervalMs
	if len(mb.progress.warmups) > 0 {
		return min(interval, warmupOffsetIntervalMs)
	}
	return interval
}
