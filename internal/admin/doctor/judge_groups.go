package doctor

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
)

func judgeGroups(f *facts) (found findings) {
	ends := map[ident.TopicPartition]int64{}
	first, second := map[string]*group{}, map[string]*group{}
	for _, b := range f.Brokers {
		maps.Copy(ends, b.ends)
		maps.Copy(first, b.Samples[0].Groups)
		maps.Copy(second, b.Samples[1].Groups)
	}
	var idle []string
	for _, name := range slices.Sorted(maps.Keys(second)) {
		before, g := first[name], second[name]
		if before == nil {
			continue
		}
		severity := StatusWarning
		if f.interval <= g.usualPause() {
			severity = StatusNote
		}
		title := fmt.Sprintf("Group %q (%s)", name, g.Type)
		stuck := stuckPartitions(before, g, ends)
		switch {
		case g.State == "Empty":
			if len(stuck.lines) > 0 {
				idle = append(idle, name)
			}
		case before.State == "Empty": // The group has just started.
		case before.State == "NotReady" && g.State == "NotReady":
			found.addNaming(Targets{Groups: []string{name}}, StatusWarning, title+" is not ready, so it gets no tasks.",
				"Check that its source topics exist and have matching numbers of partitions. The application's log has the reason.")
		case before.rebalancing() && g.rebalancing():
			found.addNaming(Targets{Groups: []string{name}}, severity,
				fmt.Sprintf("%s was rebalancing in both samples, %s apart.", title, f.interval),
				fmt.Sprintf("Look for a member that restarts or exceeds max.poll.interval.ms: %s --describe --members.", g.script()))
		default:
			stuck.Groups = []string{name}
			found.addAbout(stuck, severity, fmt.Sprintf("%s has members and lag, but did not advance in %s for %s.",
				title, words.Count(len(stuck.lines), "partition"), f.interval),
				fmt.Sprintf("Find the member with %s --describe, and read its log. If it rarely commits, use a longer --interval-ms.",
					g.script()))
		}
	}
	found.addAbout(affected{idle, Targets{Groups: idle}}, StatusNote, "Groups without members have unread records.",
		"Start their consumers, or delete the groups that are no longer used.")
	return found
}

// stuckPartitions lists the partitions in which the group had lag, but did not advance between the
// samples.
func stuckPartitions(before, after *group, ends map[ident.TopicPartition]int64) (stuck affected) {
	was := map[position]bool{}
	for _, p := range before.Positions {
		was[p] = true
	}
	for _, p := range after.Positions {
		if after.State != "Empty" && after.assigned != nil && !after.assigned[p.Topic] {
			continue // the group no longer reads this topic
		}
		// A lag of 1 may be the marker of a transaction, which many consumers never commit.
		if lag := ends[p.TopicPartition] - p.Offset; was[p] && lag > 1 {
			stuck.addPartition(p.TopicPartition, fmt.Sprintf(" (lag %d)", lag))
		}
	}
	slices.Sort(stuck.lines)
	return stuck
}

func (g *group) rebalancing() bool {
	return slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}, g.State)
}

// usualPause returns the default commit interval, during which even a healthy group's offsets do
// not advance.
func (g *group) usualPause() time.Duration {
	if g.Type == "streams" {
		return 30 * time.Second // commit.interval.ms
	}
	return 5 * time.Second // auto.commit.interval.ms
}

func (g *group) script() string {
	if g.Type == "share" || g.Type == "streams" {
		return "kafka-" + g.Type + "-groups.sh"
	}
	return "kafka-consumer-groups.sh"
}
