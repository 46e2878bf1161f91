package replica

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
)

// deleteIfDeleted deletes the open logs of topics whose deletion the metadata records, and returns
// the remaining names. A log that is not open is deleted later, by the review of stray logs.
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

// reviewSetAside starts a background review that deletes the stray logs and set-aside records that
// the metadata shows to be unnecessary.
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
	// The log of a reassigned replica is redundant if its last epoch lies between MovedFrom and
	// MovedTo. A log is a prefix of the log of the leader that wrote its last record. If all
	// elections since then were clean, the current leader has all its committed records. The
	// metadata must also record a later removal of this broker's replica, because restored metadata
	// may simply not know of the replica.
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

// configForExpiry returns the settings by which set-aside records of a topic expire, or nil if they
// are not known for sure. If this broker has a replica of the topic, that replica's settings apply.
// Otherwise the topic must override both retention and cleanup policy, or the partition's brokers
// must share this broker's defaults.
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

// neverCommitted reports whether the records from offset onwards, which the leader lacks, are
// proven never to have been committed.
//
// A record is committed in its own leader epoch or in a later epoch, and every later clean election
// preserves it. So if all elections since the first record's epoch were clean, the leader has every
// committed record. Evidence in the log overrules the metadata: a leader that lacks records below
// the high watermark, or records of its own epoch, has lost them in a way that no controller has
// seen.
func (f *follower) neverCommitted(l *log.Log, offset int64) bool {
	epoch := l.EpochForOffset(offset)
	return offset >= l.HighWatermark() && epoch >= max(f.cleanSince, 0) && l.LatestEpoch() < f.epoch
}
