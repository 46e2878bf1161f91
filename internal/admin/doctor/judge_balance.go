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
	"gregor/internal/protocol/ident"
)

// A broker is reported as imbalanced if its load differs from the planned load by more than a
// third, and by at least these amounts. New topics are placed randomly, so a small cluster is
// rarely quite even.
const (
	minReplicasOff = 10
	minLeadersOff  = 10
	minBytesOff    = 1 << 30
	// A broker without replicas is reported if its fair share is at least minIdleOff replicas.
	minIdleOff = 2
)

// minMoveInterval is how long a reassignment must be observed without progress before it is
// reported as stalled.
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
		found.addAbout(affectedTopics(throttledTopics(f)), StatusNote,
			"Topics have the throttles of a reassignment, but none is running. They slow down replicas that catch up.",
			"gregor balance --bootstrap-server HOST:PORT --cancel removes its own, and kafka-reassign-partitions --verify those of that tool.")
	}
	return found
}

// farOff describes how a broker's load deviates from its planned share. It returns "" if the
// deviation is small.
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

// stalled compares two snapshots of the running replica moves. If no move has made progress in
// between, it returns them all. A single idle move is not reported, because it may be waiting for
// its turn at the shared throttle.
func stalled(samples [2][]run.Move) affected {
	later := map[ident.TopicPartition]run.Move{}
	for _, m := range samples[1] {
		later[at(m.Topic, m.Partition)] = m
	}
	var moves affected
	for _, m := range samples[0] {
		name := at(m.Topic, m.Partition)
		now, running := later[name]
		if !running || now.Bytes-now.Copied < m.Bytes-m.Copied {
			return affected{}
		}
		moves.addPartition(name, fmt.Sprintf(" (%s left)", words.Size(now.Bytes-now.Copied)))
	}
	return moves
}

// throttledTopics returns the topics that throttle specific replicas. It ignores the wildcard "*",
// which operators set permanently on purpose.
func throttledTopics(f *facts) (names []string) {
	for _, t := range f.Topics {
		lists := []string{t.settings["leader.replication.throttled.replicas"], t.settings["follower.replication.throttled.replicas"]}
		if slices.ContainsFunc(lists, func(list string) bool { return strings.Contains(list, ":") }) {
			names = append(names, t.Name)
		}
	}
	return names
}
