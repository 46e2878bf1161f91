package replica

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
)

// deleteIfDeleted deletes the open logs of the given partitions if their topics were deleted. It
// returns the remaining partitions. Logs that are not open are left to a later check for stray
// logs.
func (m *Manager) deleteIfDeleted(names ...ident.TopicPartition) (others []ident.TopicPartition, err error) {
	image := m.current.Load()
	var deleted []ident.TopicPartition
	for _, name := range names {
		if l := m.o.Dirs.Get(name.Topic, name.Partition); l != nil && image.WasDeleted(l.TopicID()) {
			deleted = append(deleted, name)
		} else {
			others = append(others, name)
		}
	}
	if len(deleted) == 0 {
		return others, nil
	}
	return others, m.o.Dirs.Delete(deleted...)
}

// reviewSetAside starts a background check of the -stray directories, which hold data that this
// broker keeps but does not serve. It deletes those that the metadata shows to be unnecessary.
func (m *Manager) reviewSetAside() { m.o.Dirs.ReviewSetAside(m.asideRule) }

// asideRule implements [logdirs.AsideRules].
func (m *Manager) asideRule(topicID [16]byte, partition int32) (rule logdirs.AsideRule) {
	image := m.current.Load()
	t := image.TopicByID(topicID)
	if t == nil || partition < 0 || int(partition) >= len(t.Partitions) {
		return logdirs.AsideRule{Deleted: image.WasDeleted(topicID) || t == nil && m.trash.wasPurged(topicID)}
	}
	if t.Partitions[partition].IsComingBack() {
		return rule
	}
	rule.Copies = m.o.Tier
	// The partition may have moved to other brokers. The log left on this broker is then redundant
	// if the leader epoch of its last record is in the range [MovedFrom, MovedTo):
	//
	//   - MovedFrom is the epoch since which all elections were clean. The current leader has every
	//     record that was committed in that epoch or later.
	//   - MovedTo is the epoch in which the metadata records the removal of this replica.
	//
	// Absence from the replica list is not enough, because the metadata may come from an old
	// backup.
	if mp := t.Partitions[partition]; mp.Leader != metadata.NoLeader && !mp.IsReplica(m.o.NodeID) {
		rule.MovedFrom = max(mp.CleanSince(), 0)
		rule.MovedTo = mp.RemovalEpoch(m.o.NodeID)
	}
	if c := m.configForExpiry(t, partition, image); c != nil && !c.Restoring && !c.Log.IsProvisional() {
		rule.RetentionMs = c.Log.RetentionMsAt(m.now().UnixMilli())
		rule.Expires = c.Log.CleanupDelete && rule.RetentionMs >= 0
	}
	return rule
}

// configForExpiry returns the retention settings for a topic's records in -stray directories, or
// nil if they are uncertain. Brokers may have different defaults, so the settings are certain only
// in these cases:
//
//   - This broker has a replica of the topic, whose settings then apply.
//   - The topic itself sets retention.ms and cleanup.policy.
//   - The partition's brokers have the same defaults as this broker.
func (m *Manager) configForExpiry(t *metadata.Topic, partition int32, image *metadata.Image) *TopicConfig {
	for index, mp := range t.Partitions {
		if !mp.IsReplica(m.o.NodeID) {
			continue
		}
		if p, err := m.PartitionByID(t.ID, int32(index)); err == nil {
			return p.config.Load()
		}
	}
	overrides := map[string]string{}
	maps.Copy(overrides, image.Config(metadata.TopicConfig, t.Name))
	if m.o.SharedCleanup != nil {
		brokers := slices.Concat(t.Partitions[partition].Replicas, []int32{m.o.NodeID})
		maps.Copy(overrides, m.o.SharedCleanup(image, t.Name, brokers))
	}
	c, err := m.o.TopicConfig(t.Name, overrides)
	if err != nil || overrides["retention.ms"] == "" || overrides["cleanup.policy"] == "" {
		return nil
	}
	return &c
}

// neverCommitted is called when this follower has records, from offset onwards, that the leader
// lacks. It reports whether they were certainly never committed.
//
// A cleanly elected leader has all committed records. So the records were never committed if every
// election since they were written was clean.
//
// That reasoning fails if the leader has lost data without the controller's knowledge. Two things
// reveal such a loss, and each makes the result false:
//   - Some of the records are below this follower's high watermark.
//   - The leader itself wrote some of the records, in its current epoch.
func (f *follower) neverCommitted(l *log.Log, offset int64) bool {
	epoch := l.EpochForOffset(offset)
	return offset >= l.HighWatermark() && epoch >= max(f.cleanSince, 0) && l.LatestEpoch() < f.epoch
}
