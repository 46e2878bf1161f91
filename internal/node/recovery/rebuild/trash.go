package rebuild

import (
	"math"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/metadata"
)

// restoredFromTrash returns the ids and current names of the topics whose logs show that they were
// restored from the trash. The recovery starts from older metadata, which still lists them as
// deleted. If they stayed in the trash, they would expire, along with all records written since.
func (b *builder) restoredFromTrash() map[metadata.UUID]string {
	names := map[metadata.UUID]string{}
	for _, d := range b.Directories {
		for _, r := range d.Replicas {
			if !r.Stray && b.showsRestore(r) {
				names[r.TopicID] = r.Topic
			}
		}
	}
	return names
}

// showsRestore reports whether the topic of r was restored from the trash after the metadata in
// b.base was saved. It tells that from the replica's leader epoch.
func (b *builder) showsRestore(r Replica) bool {
	p := b.base.Trashed(r.TopicID).Partition(r.Partition)
	return p != nil && r.LatestEpoch >= p.LeaderEpoch
}

func (b *builder) addFromTrash(name string, old *metadata.TrashedTopic) {
	t := &topic{name: name, id: old.ID, config: old.SettingsAs(name)}
	// Copy the partitions with the state that they had in the trash. A partition needs that state
	// until it gets its first leader after the restore, and some may not have had one yet.
	t.partitions = slices.Clone(old.Partitions)
	b.topics[name] = t
	b.change("Take topic %s (id %s) out of the trash with its settings and replicas, because the directories show that it was restored.",
		name, old.ID)
}

// trashRecords returns the metadata records for the trash, which contains the deleted topics that
// can still be restored.
//
// The recovery may start from outdated metadata, so a topic that is listed in the trash might
// really have been restored and used. Unless that can be ruled out, the topic's trash entry is set
// to never expire.
func (b *builder) trashRecords() (records []metadata.Record, err error) {
	if b.Chosen == nil {
		return nil, nil
	}
	_, isOlder := b.evidenceOfLater()
	deletedAgain := b.topicsWithLog(b.showsRestore)
	hasOpenTxn := b.topicsWithLog(func(r Replica) bool { return r.HasOpenTxn })
	var held []string
	for t := range b.base.Trash() {
		if b.nameOf(t.ID) != "" {
			continue
		}
		if isOlder || deletedAgain[t.ID] || len(b.Unseen) > 0 || slices.ContainsFunc(t.Partitions, b.hasUnseenReplica) {
			t, err = b.hold(t)
			if err != nil {
				return nil, err
			}
			held = append(held, t.Name)
		}
		if hasOpenTxn[t.ID] {
			b.lose(
				"The deleted topic %s has open transactions. Results that the copy lacks stay unknown, and a restore then needs --accept-loss, which may abort them.",
				t.Name)
		}
		kept := *t
		kept.Partitions = nil
		for _, p := range t.Partitions {
			kept.Partitions = append(kept.Partitions, withEndsLost(p))
		}
		records = append(records, kept.Records()...)
	}
	if len(held) > 0 {
		slices.Sort(held)
		b.change("Keep the deleted %s in the trash without a time limit, because the metadata may lack a later restore. "+
			"Decide with gregor trash restore or gregor trash empty.", words.SomeNamed("topic", slices.Compact(held), 10))
	}
	return records, nil
}

func (b *builder) hasUnseenReplica(p *metadata.Partition) bool {
	return slices.ContainsFunc(p.Departures, func(d metadata.Departure) bool { return !d.Unregistered && !b.seen[d.BrokerID] })
}

// hold returns a copy of a deleted topic's trash entry, with these changes:
//   - The entry never expires.
//   - The log end offsets recorded for the replicas are discarded.
//   - The leader and partition epochs are raised, as the recovery does for live topics.
func (b *builder) hold(old *metadata.TrashedTopic) (*metadata.TrashedTopic, error) {
	t := *old
	t.Held, t.ExpiresMs, t.Partitions = true, math.MaxInt64, nil
	for _, was := range old.Partitions {
		epoch, err := epochs.above(int64(max(was.LeaderEpoch, was.PartitionEpoch)), b.NowMs)
		if err != nil {
			return nil, err
		}
		p := &metadata.Partition{
			Replicas: was.Replicas, Adding: was.Adding, Removing: was.Removing, Dirs: was.Dirs, ISR: was.ISR,
			Leader: metadata.NoLeader, LeaderEpoch: int32(epoch), PartitionEpoch: int32(epoch), RecoveryState: was.RecoveryState,
			Comeback: &metadata.PartitionComeback{
				LeaderEpoch: int32(epoch), Pending: true, WrittenAs: old.Name, TxnEnds: was.Comeback.TxnEnds,
			},
		}
		p.Comeback.DoubtEnds()
		for _, d := range was.Departures {
			p.Departures = append(p.Departures, metadata.Departure{
				BrokerID: d.BrokerID, Unregistered: d.Unregistered, EndOffset: -1, LastEpoch: -1,
			})
		}
		t.Partitions = append(t.Partitions, p)
	}
	return &t, nil
}
