package rebuild

import (
	"maps"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// While a topic is missing from the metadata, its logs receive no transaction markers, although the
// coordinators keep completing transactions. When `gregor recover` brings the topic back, the
// completed transactions still look open in its logs.
//
// A partition leader aborts an open transaction unless a coordinator knows it as running or
// committed (decision 44 in docs/decisions). But the coordinator may no longer remember a commit,
// so the leader could abort a committed transaction. Therefore a partition whose log was found in a
// -stray directory gets no leader until the operator accepts this risk. The same rule applies to a
// topic that is restored from the trash.

// raisedEpoch is a placeholder for the leader epoch that the recovery will give a partition.
const raisedEpoch = -1

// awaitMissedMarkers flags the partitions that may have missed transaction markers, and warns about
// them. If such a partition has an unresolved transaction, it gets no leader until the operator
// agrees to abort the transaction.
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

// openTransactions adds a warning if any log has an open transaction. After the recovery, the
// partition's leader may abort that transaction even if it was committed.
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

// markComebacks sets [metadata.Partition.Comeback] on the partitions of t that may have missed
// transaction markers. Such a partition gets no leader while the outcome of one of its transactions
// is unknown.
//
// It returns the partitions that may have to wait, including those that were marked before.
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

// coordinatorsWentOn reports whether the transaction coordinators may have kept running while some
// partitions' logs were out of service in -stray directories. If so, those logs may have missed
// transaction markers.
//
// It returns false only if all logs of __transaction_state are themselves in -stray directories. In
// that case the coordinators were not running, and will send the outstanding markers after the
// recovery.
func (b *builder) coordinatorsWentOn() bool {
	t := b.topics[ident.TransactionsTopic]
	return t == nil || len(t.logs) == 0 || slices.ContainsFunc(t.latestLogs(), func(l located) bool { return !l.Stray })
}

// mayHaveOpenTxn reports whether a partition may have an open transaction. It returns true if a log
// has one, or if the recovery has not examined the disks of every replica. A false positive is
// harmless: the partition stays offline only if its log really has an open transaction.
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
		// Keep the logs that match the partition's best log in both leader epoch and end offset.
		//
		// Keep a log in the trash if either one matches, because it shows that the topic was
		// deleted. A leader that missed the deletion may be ahead of it in epoch or in offset. If
		// the best log is ahead in both, the topic was probably restored and used again.
		if hasEpoch && hasEnd || l.Trashed && (hasEpoch || hasEnd) {
			latest = append(latest, l)
		}
	}
	return latest
}

// withEndsLost returns a copy of a partition's metadata, in which the list of transaction outcomes
// is marked as incomplete. That list records the commits and aborts from the topic's time in the
// trash. Recovered metadata may be stale, and lack the latest ones.
func withEndsLost(old *metadata.Partition) *metadata.Partition {
	p := *old
	p.Comeback = new(*old.Comeback)
	p.Comeback.LoseEnds()
	return &p
}
