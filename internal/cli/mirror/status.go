package mirror

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"gregor/internal/admin/balance/report"
	"gregor/internal/cli/tool"
	"gregor/internal/mirror"
	"gregor/internal/mirror/operate"
)

// namedPartitions is how many partitions are named for one error.
const namedPartitions = 5

func buildStatus(f *tool.Flags) tool.Action {
	f.About = "Shows all mirrors, or the one named, with the lag and the errors of their topics. It exits with 1 if there is an error."
	f.Examples = []string{"gregor mirror status --bootstrap-server new:9092", "gregor mirror status --bootstrap-server new:9092 --json"}
	connection := newConnection(f)
	f.Arguments = "[NAME]"
	f.Output()
	asJSON := f.Switch("json", "Print each partition, as JSON. The same as --output json.")
	return func(ctx context.Context, streams tool.IO) error {
		if err := checkWords(f); err != nil {
			return err
		}
		return operateOn(ctx, connection, streams, func(o *operate.Operator) error {
			mirrors, err := o.Status(ctx, f.Rest...)
			if err != nil {
				return err
			}
			if asJSON.Seen() || streams.JSONOnly {
				err = tool.PrintJSON(streams.Out, map[string]any{"mirrors": mirror.WithoutDetails(mirrors)})
			} else {
				printMirrors(streams.Out, mirrors)
			}
			hasErrors := slices.ContainsFunc(mirrors, func(m mirror.Mirror) bool { return len(errorsOf(&m)) > 0 })
			return cmp.Or(err, tool.FailIf(hasErrors))
		})
	}
}

func errorsOf(m *mirror.Mirror) []string {
	return slices.Concat(m.Errors, mirror.PartitionErrors(m.Topics, namedPartitions))
}

func printMirrors(w io.Writer, mirrors []mirror.Mirror) {
	if len(mirrors) == 0 {
		fmt.Fprintln(w, "This cluster has no mirrors. gregor mirror create makes one.")
	}
	for i := range mirrors {
		if i > 0 {
			fmt.Fprintln(w)
		}
		printMirror(w, &mirrors[i])
	}
}

func printMirror(w io.Writer, m *mirror.Mirror) {
	fmt.Fprintf(w, "Mirror %s of %s: %s", m.Name, m.Source, m.State)
	if m.Rate > 0 {
		fmt.Fprintf(w, ", at most %s for each broker", report.Rate(m.Rate))
	}
	fmt.Fprintln(w)
	rows := [][]string{{"TOPIC", "STATE", "PARTITIONS", "LAG", "BEHIND"}}
	for _, t := range m.Topics {
		lag, behind := lagOf(&t)
		rows = append(rows, []string{t.Name, string(t.State), strconv.Itoa(len(t.Partitions)), lag, behind})
	}
	if len(m.Topics) > 0 {
		tool.PrintTable(w, rows)
	}
	for _, text := range errorsOf(m) {
		fmt.Fprintf(w, "Error: %s.\n", text)
	}
	for _, text := range m.Warnings {
		fmt.Fprintf(w, "Warning: %s.\n", text)
	}
}

// lagOf returns the lag of a topic in records and in time.
func lagOf(t *mirror.Topic) (lag, behind string) {
	records, seconds, unknown := t.Lag()
	behind = (time.Duration(seconds) * time.Second).String()
	switch {
	case t.IsOpen():
		return "-", "-"
	case unknown == len(t.Partitions):
		return "unknown", behind
	case unknown > 0:
		return fmt.Sprint(records, " or more"), behind
	}
	return fmt.Sprint(records), behind
}
