package replicas

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
)

// compareTimeout limits the comparison of broker settings, so that an unresponsive broker cannot
// block the reassignment that empties it.
const compareTimeout = 5 * time.Second

// warnOfDifferences warns if a reassignment could lose records because a target broker has
// different settings, such as a shorter retention. For compatibility with Kafka's tool, the warning
// goes to standard error and does not affect the exit code.
func (c *reassigner) warnOfDifferences(ctx context.Context, current, proposed assignment) {
	topics := map[string]bool{}
	brokers := map[int32]bool{}
	for tp, replicas := range proposed {
		if len(gainers(current[tp], replicas)) == 0 {
			continue
		}
		topics[tp.Topic] = true
		for _, id := range slices.Concat(current[tp], replicas) {
			brokers[id] = true
		}
	}
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	warn := func(format string, args ...any) {
		fmt.Fprintln(c.IO.Err, "Warning:", tool.Cell(fmt.Sprintf(format, args...)))
	}
	const unknown = "The retention, the cleanup policy and the store of the brokers cannot be compared: %v"
	up, err := c.BrokerIDs(ctx)
	if err != nil {
		warn(unknown, err)
		return
	}
	up = slices.DeleteFunc(up, func(id int32) bool { return !brokers[id] })
	differences, err := run.Compare(ctx, connect.Through(c.Seeds), slices.Sorted(maps.Keys(topics)), up)
	if err != nil {
		warn(unknown, err)
	}
	affected := map[string][]ident.TopicPartition{}
	for _, tp := range ident.SortedPartitions(proposed) {
		for _, to := range gainers(current[tp], proposed[tp]) {
			cause := ""
			if !slices.ContainsFunc(current[tp], func(id int32) bool { return slices.Contains(up, id) }) {
				cause = "No broker that has them runs, so the settings cannot be compared."
			}
			for _, from := range slices.Sorted(slices.Values(current[tp])) {
				if harm := differences[tp.Topic].Between(from, to); harm != nil {
					cause = harm.Explain(from, to)
					break
				}
			}
			if cause != "" {
				affected[cause] = append(affected[cause], tp)
			}
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(affected)) {
		warn("This reassignment may lose records of %s. %s", words.SomeNamed("partition", slices.Compact(affected[cause]), 5), cause)
	}
}

// gainers returns the brokers whose settings, such as retention, may begin to affect a partition
// after a reassignment. These are the brokers that get a new replica. The new preferred leader is
// included too if it differs from the old one, or if the reassignment removes a replica.
func gainers(before, after []int32) (ids []int32) {
	someLeaves := slices.ContainsFunc(before, func(id int32) bool { return !slices.Contains(after, id) })
	for i, id := range after {
		if !slices.Contains(before, id) || i == 0 && (id != before[0] || someLeaves) {
			ids = append(ids, id)
		}
	}
	return ids
}
