package tiered

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/tiered/restore"
)

const shownNames = 10

func (s *session) showPlan(plan *restore.Plan) {
	s.say("Store: %s", place(plan.Store, plan.Prefix))
	if plan.BackupAt.IsZero() {
		s.say("It has no backup of the settings and offsets of these topics, only segments.")
	} else {
		s.say("Settings and offsets were last saved at %s.", timeText(plan.BackupAt))
	}
	if rows := partitionRows(plan); len(rows) > 1 && s.json == nil {
		s.say("")
		tool.PrintTable(s.text, rows)
	}
	s.sayAll(totalsOf(plan).sentences(plan))
	s.sayAll(cutLines(plan))
	s.sayAll(slices.Concat(skippedLines(plan.Skipped), plan.Notes))
	s.sayAll(plan.Obstacles)
	switch {
	case len(plan.Obstacles) > 0:
		s.say("\nNothing was restored.")
	case plan.IsEmpty():
		s.say("\nThere is nothing to restore.")
	case plan.Executed:
		s.say("\nRestored %s.", contentOf(plan))
	default:
		s.say("\nNothing was changed. Add --execute to restore %s.", contentOf(plan))
	}
}

// contentOf summarizes the contents of a restore plan for a message.
func contentOf(plan *restore.Plan) string {
	topics := words.Count(len(plan.Topics), "topic")
	switch {
	case plan.Schemas == nil:
		return topics
	case len(plan.Topics) == 0:
		return "the schemas"
	}
	return topics + " and the schemas"
}

func timeText(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

func partitionRows(plan *restore.Plan) [][]string {
	rows := [][]string{{"TOPIC", "PARTITION", "START", "END", "SEGMENTS", "SIZE", "NEWEST-RECORD", "MISSING"}}
	for _, t := range plan.Topics {
		if t.Local {
			continue
		}
		for _, p := range t.Partitions {
			missing := "unknown"
			if p.Missing != restore.Unknown {
				missing = strconv.FormatInt(p.Missing, 10)
			}
			rows = append(rows, []string{
				t.Name,
				strconv.Itoa(int(p.Index)),
				strconv.FormatInt(p.Start, 10),
				strconv.FormatInt(p.End, 10),
				strconv.Itoa(p.Segments),
				words.Size(p.Bytes),
				timeText(p.Newest),
				missing,
			})
		}
	}
	return rows
}

// totals holds the sums over all partitions of a restore plan.
type totals struct {
	partitions, unknown     int
	offsets, bytes          int64
	missing, missingBefore  int64
	transactions, committed int
	groups                  map[string]bool
	movedOffsets            int
	localTopics             []string
}

func totalsOf(plan *restore.Plan) totals {
	sum := totals{groups: map[string]bool{}}
	for _, t := range plan.Topics {
		if t.Local {
			sum.localTopics = append(sum.localTopics, t.Name)
			continue
		}
		for _, p := range t.Partitions {
			sum.add(p)
		}
		for _, g := range t.Groups {
			sum.groups[g.ID] = true
			sum.movedOffsets += g.Moved
		}
	}
	return sum
}

func (t *totals) add(p *restore.Partition) {
	t.partitions++
	t.offsets += p.Offsets()
	t.bytes += p.Bytes
	t.missingBefore += p.MissingBefore
	t.transactions += p.OpenTransactions
	t.committed += p.CommittedTransactions
	if p.Missing == restore.Unknown {
		t.unknown++
	} else {
		t.missing += p.Missing
	}
}

func (t totals) sentences(plan *restore.Plan) []string {
	var lines []string
	add := func(isTrue bool, format string, args ...any) {
		if isTrue {
			lines = append(lines, fmt.Sprintf(format, args...))
		}
	}
	add(t.partitions > 0, "The store has %s of %s, with %s.",
		words.Count(t.offsets, "offset"), words.Count(t.partitions, "partition"), words.Size(t.bytes))
	add(t.partitions > t.unknown,
		"Missing: %s that had not been copied, and all that was produced after %s. New records get those offsets again.",
		words.Count(t.missing, "offset"), timeText(plan.BackupAt))
	add(t.unknown > 0, "Missing in %s: all after the newest record. The store does not show how much that is.",
		words.Count(t.unknown, "partition"))
	add(t.missingBefore > 0, "Missing at the start: %s that the last backup still knew. Retention may have deleted them since.",
		words.Count(t.missingBefore, "offset"))
	add(t.transactions > 0, "Aborted: %s of which the store has no commit. Consumers with read_committed skip those records.",
		words.Count(t.transactions, "transaction"))
	add(t.committed > 0, "Committed again: %s whose end had not been copied. Records that they had among the missing ones are lost.",
		words.Count(t.committed, "transaction"))
	add(len(plan.GroupSettings) > 0, "Settings of groups: those of %s.", words.Count(len(plan.GroupSettings), "group"))
	add(len(t.groups) > 0 && t.movedOffsets == 0, "Committed offsets: those of %s.", words.Count(len(t.groups), "group"))
	add(t.movedOffsets > 0, "Committed offsets: those of %s, with %s moved to the nearest end of the restored records.",
		words.Count(len(t.groups), "group"), words.Count(t.movedOffsets, "offset"))
	add(len(t.localTopics) > 0, "Empty, because they had no tiered storage: %s.", words.SomeNamed("topic", t.localTopics, shownNames))
	if s := plan.Schemas; s != nil {
		add(s.Records > 0, "Schemas: %s of topic %s, with their old ids. Schemas that were registered after %s are missing.",
			words.Count(s.Records, "record"), s.Topic, timeText(s.SavedAt))
		add(s.SkippedTo > 0, "New schemas get ids above %d, so that none gets the id of a missing one.", s.SkippedTo)
	}
	return lines
}

func cutLines(plan *restore.Plan) (lines []string) {
	for _, t := range plan.Topics {
		for _, p := range t.Partitions {
			for _, cut := range p.CutTransactions {
				lines = append(lines, fmt.Sprintf("%s-%d: %s.", t.Name, p.Index, cut))
			}
		}
	}
	return lines
}

func skippedLines(skipped []restore.Skipped) []string {
	var reasons []string
	names := map[string][]string{}
	for _, one := range skipped {
		if names[one.Reason] == nil {
			reasons = append(reasons, one.Reason)
		}
		name := one.Topic
		if one.Reason == restore.SkippedDeleted || one.Reason == restore.SkippedOlder {
			name += " (id " + one.ID + ")"
		}
		names[one.Reason] = append(names[one.Reason], name)
	}
	var lines []string
	for _, reason := range reasons {
		lines = append(lines, fmt.Sprintf("Left out, because %s: %s.", reason, words.Some(names[reason], shownNames)))
		switch reason {
		case restore.SkippedLocal:
			lines = append(lines, "--local-topics creates those with their settings, and without records.")
		case restore.SkippedDeleted:
			lines = append(lines, "--topic restores a deleted topic while the store has its segments, as it does for one in the trash.")
		}
	}
	return lines
}
