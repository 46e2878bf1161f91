package groups

import (
	"fmt"
	"strings"

	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
)

// plannedOffset is one line of a reset's plan. It is also the format of --output json.
type plannedOffset struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"newOffset"`
}

func partitionsOf(plan []plannedOffset) []ident.TopicPartition {
	partitions := make([]ident.TopicPartition, len(plan))
	for i, p := range plan {
		partitions[i] = ident.TopicPartition{Topic: p.Topic, Partition: p.Partition}
	}
	return partitions
}

func (f *options) printPlan(io tool.IO, plan []plannedOffset, single bool, layout func([]plannedOffset) string) error {
	switch {
	case f.JSON():
		return tool.PrintJSON(io.Out, plan)
	case f.export.Seen():
		var csv strings.Builder
		for _, p := range plan {
			if !single {
				csv.WriteString(csvField(p.Group) + ",")
			}
			fmt.Fprintf(&csv, "%s,%d,%d\n", csvField(p.Topic), p.Partition, p.Offset)
		}
		_, err := fmt.Fprintln(tool.ForData(io.Out), csv.String())
		return err
	default:
		fmt.Fprint(io.Out, "\n", layout(plan))
	}
	return nil
}

// planTable formats the reset plan of consumer groups or share groups.
func planTable(plan []plannedOffset) string {
	if len(plan) == 0 {
		return ""
	}
	return planIn(plan, growing("GROUP", 15), growing("TOPIC", 15), fixed("PARTITION", 10), last("NEW-OFFSET"))
}

func planIn(plan []plannedOffset, columns ...column) string {
	t := newTable(columns...)
	for _, p := range plan {
		t.add(p.Group, p.Topic, p.Partition, p.Offset)
	}
	return t.String()
}
