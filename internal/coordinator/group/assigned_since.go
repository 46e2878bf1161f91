package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator/group/assign"
	"gregor/internal/protocol/request"
)

// This file tracks since when a group has had each partition, through any number of rebalances.
// The times come from the group's records, so a new coordinator finds the same ones. If compaction
// has removed the earlier records, it finds the time of a later rebalance.

// assignedSince has the times for one topic or subtopology. A topic grows only at its end, so one
// entry for each growth is enough.
type assignedSince []growth

type growth struct {
	highest int32 // the highest assigned partition
	ms      int64
}

const maxGrowths = 16

// with notes that the partitions up to highest are assigned at the time ms, unless ms is unknown.
func (a assignedSince) with(highest int32, ms int64) assignedSince {
	if ms <= 0 || a.of(highest) > 0 {
		return a
	}
	return append(slices.Clip(a[:min(len(a), maxGrowths-1)]), growth{highest, ms})
}

// of returns since when a partition has been assigned, or 0.
func (a assignedSince) of(partition int32) int64 {
	for _, g := range a {
		if partition <= g.highest {
			return g.ms
		}
	}
	return 0
}

// assignedTopic is what a group has of one topic.
type assignedTopic struct {
	partitions []int32 // A classic group's leader may name any numbers, also twice.
	since      assignedSince
}

// noteAssignments decodes the assignments of a generation, and takes over the times of the previous
// generation, which may be nil.
func (s *stored) noteAssignments(previous *stored) {
	if s.protocolType != consumerProtocolType || len(s.members) == 0 {
		return
	}
	s.assigned = map[string]assignedTopic{}
	subscribed := map[string]struct{}{}
	for _, mb := range s.members {
		readSubscription(mb.subscription, subscribed)
		topics, _ := request.AssignmentOf(kmsg.DescribeGroupsResponseGroupMember{MemberAssignment: mb.assignment})
		for _, t := range topics {
			s.assigned[t.Topic] = assignedTopic{partitions: append(s.assigned[t.Topic].partitions, t.Partitions...)}
		}
	}
	if previous != nil {
		for name, before := range previous.assigned {
			// A cooperative rebalance leaves moving partitions unassigned for one generation.
			_, isSubscribed := subscribed[name]
			if t := s.assigned[name]; isSubscribed || len(t.partitions) > 0 {
				s.assigned[name] = assignedTopic{t.partitions, before.since}
			}
		}
	}
	for name, t := range s.assigned {
		if len(t.partitions) > 0 {
			s.assigned[name] = assignedTopic{t.partitions, t.since.with(slices.Max(t.partitions), s.timestampMs)}
		}
	}
}

// targetedSet is what the target assignment has of one topic or subtopology. The broker's assignors
// leave out no partition.
type targetedSet struct {
	tasks   int
	highest int32
	since   assignedSince
}

// setTarget applies the record with a member's target.
func (g *epochGroup) setTarget(member string, tasks assign.Tasks, deleted bool) {
	g.countTargeted(g.target[member], -1)
	put(g.target, member, tasks, deleted)
	g.countTargeted(g.target[member], 1)
}

func (g *epochGroup) countTargeted(tasks assign.Tasks, by int) {
	for _, task := range tasks {
		set := g.targeted[task.Set]
		if set == nil {
			set = &targetedSet{}
			g.targeted[task.Set] = set
		}
		set.tasks += by
		set.highest = max(set.highest, task.Partition)
	}
}

// setTargetEpoch applies the record that completes a target assignment.
func (g *epochGroup) setTargetEpoch(epoch int32, ms int64) {
	g.targetEpoch, g.targetMs = epoch, ms
	for name, set := range g.targeted {
		set.since = set.since.with(set.highest, ms)
		if set.tasks == 0 {
			delete(g.targeted, name)
		}
	}
}

// forgetTargetedIfEmpty lets the times begin again with the next member.
func (g *epochGroup) forgetTargetedIfEmpty() {
	if len(g.members) == 0 && len(g.target) == 0 {
		clear(g.targeted)
	}
}
