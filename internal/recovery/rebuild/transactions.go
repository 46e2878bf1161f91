package rebuild

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/words"
)

// A log takes no markers while the metadata lacks its topic, but the coordinators go on. If such a log were simply served again, an open
// transaction would hang, or would share the result of its producer's next one. So its partition waits like one that comes back from the
// trash with an unknown result.

const transactionTopic = "__transaction_state"

// awaitMissedMarkers finds the partitions that may have missed markers without the base knowing it.
func (b *builder) awaitMissedMarkers() {
	// If wrong metadata has set the coordinators' logs aside too, the coordinators have ended nothing, and still send the markers.
	coordinators := b.topics[transactionTopic]
	coordinatorsWentOn := coordinators == nil || !slices.ContainsFunc(coordinators.latestLogs(), func(l located) bool { return l.Stray })
	for _, name := range slices.Sorted(maps.Keys(b.topics)) {
		t := b.topics[name]
		logs := t.latestLogs()
		wasDeleted := slices.ContainsFunc(logs, func(l located) bool { return l.Trashed }) // other brokers may have missed that
		var waiting []int32
		for _, l := range logs {
			wasAway := wasDeleted || l.Stray && coordinatorsWentOn
			if !wasAway || !l.HasOpenTxn || t.partitions[l.Partition].IsComingBack() {
				continue
			}
			p := *t.partitions[l.Partition]
			p.Comeback = &metadata.PartitionComeback{LeaderEpoch: l.LatestEpoch + 1, Pending: true, WrittenAs: name}
			t.partitions[l.Partition] = &p
			waiting = append(waiting, l.Partition)
		}
		if len(waiting) > 0 {
			b.lose("WARNING: topic %s was deleted or set aside with open transactions, whose results are unknown. No leader is elected for %s until you abort them. "+
				"If one was committed, only read_uncommitted then shows its records. When the brokers have started, run: %s", name, words.Named("partition", waiting),
				words.Command("gregor", "trash", "restore", name, "--bootstrap-server", "HOST:PORT", "--accept-loss", "--execute"))
		}
	}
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
