package run

import (
	"context"
	"slices"
)

// IsUnfinished reports whether a rebalancing is in progress or was interrupted, so that its
// throttles may still be set. It looks for the state that a rebalancing saves in the dynamic broker
// settings, and returns false if it cannot read them.
func IsUnfinished(ctx context.Context, client Client) bool {
	found, err := client.brokerSettings(ctx, allBrokers)
	return err == nil && !parseMarks(found.shared).isEmpty()
}

// Running returns the replica moves in progress, sorted by topic and partition. If a broker does
// not respond, the moves between its log directories are omitted. If the user may not read the
// cluster-wide settings, Move.Ours is always false.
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
			return mark.TopicPartition == m.TopicPartition && sameBrokers(mark.to, m.to) &&
				(reassigning || overlap(mark.betweenDirs, m.betweenDirs))
		})
		running = append(running, m.public(ours))
	}
	return running, nil
}
