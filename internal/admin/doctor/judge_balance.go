package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/health"
	"gregor/internal/base/words"
)

// A broker's share is far off if the plan changes it by more than a third, and by at least this much. New topics are placed at
// random, so a small cluster is seldom quite even.
const (
	minReplicasOff = 10
	minLeadersOff  = 10
	minBytesOff    = 1 << 30
	minIdleOff     = 2 // replicas for a broker that has none
)

// minMoveInterval is the shortest time in which a move can be expected to get closer to its end.
const minMoveInterval = time.Second

func judgeBalance(f *facts) (found findings) {
	b := f.balance
	if b == nil {
		return nil
	}
	var off []string
	for i, before := range b.plan.Before {
		if how := farOff(before, b.plan.After[i]); how != "" {
			off = append(off, fmt.Sprintf("broker %d (%s)", before.Broker, how))
		}
	}
	uneven := describeKind(health.Tally{Kind: health.Imbalance})
	found.addFor(off, StatusWarning, uneven.Summary, uneven.Advice)

	if f.interval >= minMoveInterval {
		found.addAbout(stalled(b.running), StatusWarning, fmt.Sprintf("Reassignments have made no progress in %s.", f.interval),
			describeKind(health.Tally{Kind: health.MoveStalled}).Advice)
	}
	if len(b.running[0]) == 0 {
		found.addAbout(affectedTopics(throttledTopics(f)), StatusNote, "Topics have the throttles of a reassignment, but none is running. They slow down replicas that catch up.",
			"gregor balance --bootstrap-server HOST:PORT --cancel removes its own, and kafka-reassign-partitions --verify those of that tool.")
	}
	return found
}

// farOff says how a broker's load is far from its share; "" if it is not.
func farOff(has, share plan.Load) string {
	switch {
	case has.Replicas == 0 && share.Replicas >= minIdleOff, differs(int64(has.Replicas), int64(share.Replicas), minReplicasOff):
		return fmt.Sprintf("%s instead of %d", words.Count(has.Replicas, "replica"), share.Replicas)
	case differs(has.Bytes, share.Bytes, minBytesOff):
		return fmt.Sprintf("%s instead of %s", words.Size(has.Bytes), words.Size(share.Bytes))
	case differs(int64(has.Leaders), int64(share.Leaders), minLeadersOff):
		return fmt.Sprintf("preferred leader of %s instead of %d", words.Count(has.Leaders, "partition"), share.Leaders)
	}
	return ""
}

func differs(has, share, least int64) bool {
	gap := max(has-share, share-has)
	return gap >= least && 3*gap > share
}

// stalled lists the moves if none of them has ended or has less left to copy. They share their throttles, so a single one may wait.
func stalled(samples [2][]run.Move) affected {
	later := map[string]run.Move{}
	for _, m := range samples[1] {
		later[at(m.Topic, m.Partition).String()] = m
	}
	var moves affected
	for _, m := range samples[0] {
		name := at(m.Topic, m.Partition).String()
		now, running := later[name]
		if !running || now.Bytes-now.Copied < m.Bytes-m.Copied {
			return affected{}
		}
		moves.addPartition(at(m.Topic, m.Partition), fmt.Sprintf(" (%s left)", words.Size(now.Bytes-now.Copied)))
	}
	return moves
}

// throttledTopics lists the topics that throttle single replicas. A star is an operator's choice for all times.
func throttledTopics(f *facts) (names []string) {
	for _, t := range f.Topics {
		lists := []string{t.settings["leader.replication.throttled.replicas"], t.settings["follower.replication.throttled.replicas"]}
		if slices.ContainsFunc(lists, func(list string) bool { return strings.Contains(list, ":") }) {
			names = append(names, t.Name)
		}
	}
	return names
}
