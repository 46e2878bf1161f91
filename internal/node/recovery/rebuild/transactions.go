package rebuild

import (
	"maps"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// A log receives no transaction markers while the metadata lacks its topic, but the coordinators
// keep completing transactions. When the log returns, its leader aborts each open transaction that
// the coordinators cannot show to be running or committed (decision 44 in docs/decisions). That may
// abort a committed transaction. So if the sources show that a log was set aside, its partition
// first waits for the operator's consent, like a partition that is restored from the trash with
// unknown outcomes.

// raisedEpoch is a placeholder for the leader epoch that the recovery will give a partition.
const raisedEpoch = -1

// awaitMissedMarkers makes the partitions that may have missed transaction markers wait for the
// operator, and adds a warning for them.
func (b *builder) awaitMissedMarkers() {
	coordinatorsWentOn := b.coordinatorsWentOn()
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		waiting := b.markComebacks(b.topics[name], coordinatorsWentOn)
		if len(waiting) > 0 {
			b.lose(
				"WARNING: topic %s was deleted or set aside, so %s may have open transactions whose results are unknown. Such a partition gets no leader "+
					"until you abort them. If one was committed, only read_uncommitted then shows its records. "+
					"If gregor trash list shows the topic when the brokers have started, run: %s", name, words.Named("partition", waiting),
				words.Command("gregor", "trash", "restore", name, "--bootstrap-server", "HOST:PORT", "--accept-loss", "--execute"))
		}
	}
}

// openTransactions warns of the open transactions that leaders may abort without the operator's
// consent.
func (b *builder) openTransactions() {
	if len(b.topicsWithLog(func(r Replica) bool { return r.HasOpenTxn && !r.Stray })) == 0 {
		return
	}
	b.lose(
		"Some logs have open transactions. Those that still run go on. One that has ended without a marker in the log may be aborted there, even if it was committed.")
	if b.topics[ident.TransactionsTopic] == nil {
		b.lose(
			"WARNING: no source has %s, so all open transactions are aborted after transaction.max.timeout.ms. Add the brokers of that topic with --from.",
			ident.TransactionsTopic)
	}
}

// markComebacks finds the partitions of t that may have missed transaction markers, and puts them
// in the same state as a deleted partition that is being restored. It returns all partitions in
// that state that may have open transactions.
func (b *builder) markComebacks(t *topic, coordinatorsWentOn bool) []int {
	logs := t.latestLogs()
	wasAway := func(l located) bool { return l.Trashed || l.Stray && coordinatorsWentOn }
	// A single log in the trash proves that the topic was deleted. The other brokers may have
	// missed the deletion.
	wasDeleted := slices.ContainsFunc(logs, func(l located) bool { return l.Trashed })
	anyWasAway := slices.ContainsFunc(logs, wasAway)
	byPartition := map[int32][]located{}
	for _, l := range logs {
		byPartition[l.Partition] = append(byPartition[l.Partition], l)
	}
	var waiting []int
	for i, p := range t.partitions {
		own := byPartition[int32(i)]
		if !b.mayHaveOpenTxn(p, own) {
			continue
		}
		mayLackMarkers := wasDeleted || slices.ContainsFunc(own, wasAway) || len(own) == 0 && anyWasAway
		isKnown := p.IsComingBack() && !slices.ContainsFunc(own, func(l located) bool { return l.LatestEpoch >= p.Comeback.LeaderEpoch })
		if mayLackMarkers && !isKnown {
			p = new(*p)
			p.Comeback = &metadata.PartitionComeback{LeaderEpoch: raisedEpoch, Pending: true, WrittenAs: t.name}
			t.partitions[i] = p
		}
		if p.IsComingBack() {
			waiting = append(waiting, i)
		}
	}
	return waiting
}

// coordinatorsWentOn reports whether the transaction coordinators may have completed transactions
// while other logs were set aside. That is impossible if all logs of __transaction_state were set
// aside too, and the coordinators will then still send the markers.
func (b *builder) coordinatorsWentOn() bool {
	t := b.topics[ident.TransactionsTopic]
	return t == nil || len(t.logs) == 0 || slices.ContainsFunc(t.latestLogs(), func(l located) bool { return !l.Stray })
}

// mayHaveOpenTxn reports whether a partition may have an open transaction. It assumes so if a
// replica is missing from the sources. A false positive is harmless, because a log without open
// transactions waits for nothing.
func (b *builder) mayHaveOpenTxn(p *metadata.Partition, logs []located) bool {
	return slices.ContainsFunc(logs, func(l located) bool { return l.HasOpenTxn }) ||
		slices.ContainsFunc(p.Replicas, func(id int32) bool { return !b.seen[id] })
}

// latestLogs returns the most up-to-date logs of each partition. t.logs must have been sorted by
// placeReplicas.
func (t *topic) latestLogs() (latest []located) {
	var fullest located
	for i, l := range t.logs {
		if i == 0 || l.Partition != fullest.Partition {
			fullest = l
		}
		hasEpoch := l.LatestEpoch == fullest.LatestEpoch
		hasEnd := l.EndOffset >= fullest.EndOffset
		// The log of a deleted topic is outdated only if another log has both a later epoch and
		// more records, as after a restore that wrote markers. The log of a leader that merely
		// missed the deletion is ahead in only one of these respects.
		if hasEpoch && hasEnd || l.Trashed && (hasEpoch || hasEnd) {
			latest = append(latest, l)
		}
	}
	return latest
}

// withEndsLost returns a copy of a deleted or restored partition whose stored transaction outcomes
// are marked as incomplete. Even metadata that all brokers confirm may lack the outcomes that were
// stored in the last moment.
func withEndsLost(old *metadata.Partition) *metadata.Partition {
	p := *old
	p.Comeback = new(*old.Comeback)
	p.Comeback.LoseEnds()
	return &p
}
