package rebuild

import (
	"maps"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// A log takes no markers while the metadata lacks its topic, but the coordinators go on. Its leader will abort the open transactions that
// they cannot show to be running or committed (decision 44). Where the sources show that a log was away, the partition first waits for the operator's consent,
// like one that comes back from the trash with an unknown result.

// raisedEpoch stands for the leader epoch that the recovery will give a partition.
const raisedEpoch = -1

// awaitMissedMarkers finds the partitions that may have missed markers without the base knowing it.
func (b *builder) awaitMissedMarkers() {
	coordinatorsWentOn := b.coordinatorsWentOn()
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		waiting := b.markComebacks(b.topics[name], coordinatorsWentOn)
		if len(waiting) > 0 {
			b.lose("WARNING: topic %s was deleted or set aside, so %s may have open transactions whose results are unknown. Such a partition gets no leader "+
				"until you abort them. If one was committed, only read_uncommitted then shows its records. "+
				"If gregor trash list shows the topic when the brokers have started, run: %s", name, words.Named("partition", waiting),
				words.Command("gregor", "trash", "restore", name, "--bootstrap-server", "HOST:PORT", "--accept-loss", "--execute"))
		}
	}
}

// openTransactions says what the leaders will do without waiting for the operator.
func (b *builder) openTransactions() {
	if len(b.topicsWithLog(func(r Replica) bool { return r.HasOpenTxn && !r.Stray })) == 0 {
		return
	}
	b.lose("Some logs have open transactions. Those that still run go on. One that has ended without a marker in the log may be aborted there, even if it was committed.")
	if b.topics[ident.TransactionsTopic] == nil {
		b.lose("WARNING: no source has %s, so all open transactions are aborted after transaction.max.timeout.ms. Add the brokers of that topic with --from.", ident.TransactionsTopic)
	}
}

// markComebacks returns the partitions of a topic that are coming back, and may have open transactions.
func (b *builder) markComebacks(t *topic, coordinatorsWentOn bool) []int {
	logs := t.latestLogs()
	wasAway := func(l located) bool { return l.Trashed || l.Stray && coordinatorsWentOn }
	wasDeleted := slices.ContainsFunc(logs, func(l located) bool { return l.Trashed }) // other brokers may have missed that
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

// coordinatorsWentOn is false if wrong metadata has set all their logs aside too. Then they have ended nothing, and still send the markers.
func (b *builder) coordinatorsWentOn() bool {
	t := b.topics[ident.TransactionsTopic]
	return t == nil || len(t.logs) == 0 || slices.ContainsFunc(t.latestLogs(), func(l located) bool { return !l.Stray })
}

// mayHaveOpenTxn can afford to be wrong about a broker that was not given: a log that lists no open transaction waits for nothing.
func (b *builder) mayHaveOpenTxn(p *metadata.Partition, logs []located) bool {
	return slices.ContainsFunc(logs, func(l located) bool { return l.HasOpenTxn }) ||
		slices.ContainsFunc(p.Replicas, func(id int32) bool { return !b.seen[id] })
}

// latestLogs leaves out the logs without which their partitions have gone on. It needs the order that placeReplicas gives them.
func (t *topic) latestLogs() (latest []located) {
	var fullest located
	for i, l := range t.logs {
		if i == 0 || l.Partition != fullest.Partition {
			fullest = l
		}
		hasEpoch := l.LatestEpoch == fullest.LatestEpoch
		hasEnd := l.EndOffset >= fullest.EndOffset
		// A leader that has missed a deletion may have more records, or an epoch without records. A restore that writes markers gives both.
		if hasEpoch && hasEnd || l.Trashed && (hasEpoch || hasEnd) {
			latest = append(latest, l)
		}
	}
	return latest
}

// withEndsLost is for each partition that is coming back. Even a copy that all brokers confirm may lack the results that were stored in
// the last moment.
func withEndsLost(old *metadata.Partition) *metadata.Partition {
	p := *old
	p.Comeback = new(*old.Comeback)
	p.Comeback.LoseEnds()
	return &p
}
