package run

import (
	"context"
	"slices"
)

// IsUnfinished reports whether a run is alive, or has been interrupted and left marks, and with them perhaps throttles. It is false
// if that cannot be found out, as for a user who may not read the marks.
func IsUnfinished(ctx context.Context, client Client) bool {
	found, err := client.brokerSettings(ctx, allBrokers)
	return err == nil && !parseMarks(found.shared).isEmpty()
}

// Running returns the moves that run now, by topic and partition. It changes nothing. It leaves out what a broker that does not
// answer is doing, and takes no move for ours if the user may not read the marks.
func Running(ctx context.Context, client Client) ([]Move, error) {
	reassignments, err := client.reassignments(ctx)
	if err != nil {
		return nil, err
	}
	found, err := client.brokerSettings(ctx, allBrokers)
	if err != nil && !isDenied(err) {
		return nil, err
	}
	brokers, err := client.someTopics(ctx, nil)
	if err != nil {
		return nil, err
	}
	all, _ := client.allDisks(ctx, brokers)
	moves := movesUnderWay(reassignments, all)
	metadata, err := client.someTopics(ctx, topicsOf(moves))
	if err != nil {
		return nil, err
	}
	f := newFacts(moves, reassignments, metadata)
	f.disks = all

	marked := parseMarks(found.shared).moves
	var running []Move
	for _, m := range moves {
		_, reassigning := reassignments[m.TopicPartition]
		if !reassigning {
			m.from = f.partitions[m.TopicPartition].replicas
			m.to = m.from
		}
		m.total, m.copied = m.measure(f)
		ours := slices.ContainsFunc(marked, func(mark *move) bool {
			return mark.TopicPartition == m.TopicPartition && sameBrokers(mark.to, m.to) && (reassigning || overlap(mark.betweenDirs, m.betweenDirs))
		})
		running = append(running, m.public(ours))
	}
	return running, nil
}
