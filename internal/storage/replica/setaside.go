package replica

import (
	"maps"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
)

// This file decides by the metadata which records need not be set aside, and which need not stay so.

// deleteIfDeleted deletes the logs of topics that are known to be deleted, and returns the other names. A log that is not open becomes
// a stray log first, and the review removes it.
func (m *Manager) deleteIfDeleted(names ...log.Name) (others []log.Name, err error) {
	image := m.current.Load()
	var deleted []log.Name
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

// reviewSetAside has the log directories remove what the metadata gives up. It does not wait.
func (m *Manager) reviewSetAside() { m.o.Dirs.ReviewSetAside(m.asideRule) }

// asideRule implements [log.AsideRules].
func (m *Manager) asideRule(topicID [16]byte, partition int32) (rule log.AsideRule) {
	image := m.current.Load()
	t := image.TopicByID(topicID)
	if t == nil || partition < 0 || int(partition) >= len(t.Partitions) {
		return log.AsideRule{Deleted: image.WasDeleted(topicID) || t == nil && m.trash.wasPurged(topicID)}
	}
	if t.Partitions[partition].IsComingBack() {
		return rule
	}
	rule.Copies = m.o.Tier
	// A log is a prefix of the log of the leader that wrote its last record. If all elections since then were clean, the present leader
	// has what was committed of it. This broker's replica must also have been removed since: restored metadata may only lack it.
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

// configForExpiry returns the settings that a replica of the topic has on this broker. Without one it returns nil, unless the topic has
// a retention and a cleanup policy of its own, or the image shows that the brokers of the partition have the same defaults as this one.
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

// neverCommitted reports whether the records from an offset on, which the leader lacks, are proven never to have been committed.
//
// A record is committed in its own leader epoch or in a later one, and each clean election after that passes it on. So if all elections
// since the epoch of the first record were clean, the leader would have every committed one. The log overrules the metadata: a leader
// that lacks records below the high watermark, or records of its own epoch, has lost them in a way that no controller has seen.
func (f *follower) neverCommitted(l *log.Log, offset int64) bool {
	epoch := l.EpochForOffset(offset)
	return offset >= l.HighWatermark() && epoch >= max(f.cleanSince, 0) && l.LatestEpoch() < f.epoch
}
