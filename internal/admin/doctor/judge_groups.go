package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
)

func judgeGroups(f *facts) (found findings) {
	first, second := map[string]*group{}, map[string]*group{}
	for _, b := range f.Brokers {
		maps.Copy(first, b.Samples[0].Groups)
		maps.Copy(second, b.Samples[1].Groups)
	}
	var idle []string
	copies := f.readOnlyCopies()
	for _, name := range slices.Sorted(maps.Keys(second)) {
		before, g := first[name], second[name]
		if before == nil {
			continue
		}
		severity := StatusWarning
		if f.interval <= g.usualPause(name) {
			severity = StatusNote
		}
		title := fmt.Sprintf("Group %q (%s)", name, g.Type)
		still := standstillOf(before, g, copies)
		stuck := still.waiting
		still.deleted.Groups = []string{name}
		found.addAbout(still.deleted, StatusNote, title+" has not read records that are now deleted.",
			"If it needs every record, raise the retention of the topics, or let it read faster.")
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
			stood := f.interval
			if still.knownMs >= 0 {
				stood += (time.Duration(still.knownMs) * time.Millisecond).Truncate(time.Second)
				severity = StatusNote
				if stood > longestUsualPause {
					severity = StatusWarning
				}
			}
			stuck.Groups = []string{name}
			found.addAbout(stuck, severity, fmt.Sprintf("%s has members and lag, but did not advance in %s for %s.",
				title, words.Count(len(stuck.lines), "partition"), stood),
				fmt.Sprintf("Find the member with %s --describe, and read its log. It may also just commit rarely.",
					g.script()))
		}
	}
	found.addAbout(affected{idle, Targets{Groups: idle}}, StatusNote, "Groups without members have unread records.",
		"Start their consumers, or delete the groups that are no longer used.")
	return found
}

// standstill describes the partitions in which a group did not advance between the samples.
type standstill struct {
	waiting, deleted affected
	// knownMs is the longest time before the first sample for which a record waited and the group
	// did not advance. It is lag.Unknown if the coordinator does not tell its times.
	knownMs int64
}

func standstillOf(before, after *group, readOnlyCopies map[string]bool) standstill {
	offsets := map[ident.TopicPartition]int64{}
	for _, p := range after.Positions {
		offsets[p.TopicPartition] = p.Offset
	}
	s := standstill{knownMs: lag.Unknown}
	for i, l := range before.lags {
		p := before.Positions[i]
		if offset, found := offsets[p.TopicPartition]; !found || offset != p.Offset {
			continue
		}
		if after.State != "Empty" && after.assigned != nil && !after.assigned[p.Topic] {
			continue // the group no longer reads this topic
		}
		if after.State == "Empty" && readOnlyCopies[p.Topic] {
			continue // its members are at the source
		}
		if l.Deleted > 0 {
			s.deleted.addPartition(p.TopicPartition, " ("+words.Count(l.Deleted, "offset")+")")
		}
		if l.Records > 0 {
			s.waiting.addPartition(p.TopicPartition, describeLag(p, l))
			s.knownMs = max(s.knownMs, min(p.StillMs(), l.WaitMs))
		}
	}
	slices.Sort(s.waiting.lines)
	slices.Sort(s.deleted.lines)
	return s
}

func describeLag(p lag.Position, l lag.Lag) string {
	text := fmt.Sprint(l.Records)
	if l.AtMost {
		text = "up to " + text
	}
	if p.Offset < 0 {
		text += ", no commit yet"
	}
	return " (lag " + text + ")"
}

func (g *group) rebalancing() bool {
	return slices.Contains([]string{"PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"}, g.State)
}

// longestUsualPause is how long a healthy consumer with default settings may go without a commit.
// A sink of Kafka Connect commits every 60 s, and may take 5 s for that.
const longestUsualPause = 70 * time.Second

// usualPause guesses a group's commit interval, for what is known only from the two samples.
func (g *group) usualPause(name string) time.Duration {
	switch {
	case strings.HasPrefix(name, "connect-"):
		return longestUsualPause
	case g.Type == "streams" || g.protocol == "stream":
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
