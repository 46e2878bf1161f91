package backup

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/packed"
)

// Loss records that a new leader lacks data that an earlier backup contains. Possible causes are a
// lost disk, an unclean election, or log directories restored from an older copy. All backups
// written after the loss lack that data.
type Loss struct {
	Before  time.Time `json:"before"`  // time of the last backup that includes the lost data
	Started time.Time `json:"started"` // start time of the process that detected the loss

	Logs    []LostLog `json:"logs,omitempty"`
	Offsets []ID      `json:"offsets,omitempty"` // the topics in which groups have lost offsets
	Schemas bool      `json:"schemas,omitempty"`
	// ShareState is true if share groups have lost their positions. The affected topics are not
	// recorded.
	ShareState bool `json:"share_state,omitempty"`
	// Settings is true if settings of tiered topics or of groups were lost together with the
	// cluster metadata.
	Settings bool `json:"settings,omitempty"`
	// Unknown is true if the object that records the loss is damaged, so that anything may have
	// been lost.
	Unknown bool `json:"-"`
}

// LostLog identifies a partition whose leader lacks records that had already been uploaded to the
// store.
type LostLog struct {
	Topic       ID    `json:"topic"`
	Partition   int32 `json:"partition"`
	LeaderEpoch int32 `json:"leader_epoch"` // epoch of the leader that lacks the records
}

func decodeLoss(content []byte) (*Loss, error) {
	var l Loss
	return &l, packed.Decode(content, &l)
}

// HasRecordsOf reports whether the loss includes records of a topic, or may include them.
func (l *Loss) HasRecordsOf(topic ID) bool {
	return l.Unknown || slices.ContainsFunc(l.Logs, func(lost LostLog) bool { return lost.Topic == topic })
}

// Disowns reports whether the remote segment s predates the data loss, but ends with a leader epoch
// at least as high as that of the leader that detected the loss. Such a segment is not part of the
// current log, although its epoch suggests so.
//
// This can happen because leader epochs are reused after the metadata was restored from an older
// copy.
func (l *Loss) Disowns(s tiered.Segment) bool {
	return s.EventMs < l.Started.UnixMilli() && slices.ContainsFunc(l.Logs, func(lost LostLog) bool {
		isSame := lost.Topic == ID(s.Partition.TopicID) && lost.Partition == s.Partition.Index
		return isSame && (catalog.Lineage{Epochs: s.Epochs}).EpochAt(s.Last) >= lost.LeaderEpoch
	})
}

// position records how far a partition's log was committed when a backup was taken: the offset
// after the last committed record, the leader epoch, and the time.
type position struct {
	end         int64
	leaderEpoch int32
	at          time.Time
}

// isLost reports whether the current leader's log lacks records that were committed when a backup
// was taken. The last argument holds the log's end offset and leader epochs.
//
// Records are lost if the log now ends before saved.end. They are also lost if the offset just
// before saved.end now has a higher leader epoch, because a later leader has then overwritten it.
// DeleteRecords, retention and compaction cause neither condition.
func (l *Loss) isLost(saved position, leaderEpoch int32, has catalog.Lineage) bool {
	if saved.leaderEpoch > leaderEpoch && saved.at.After(l.Started) {
		// A newer leader has written the backup. This broker's log is merely out of date.
		return false
	}
	return has.End < saved.end || has.EpochAt(saved.end-1) > saved.leaderEpoch
}

// include advances l.Before to savedAt, the time at which some lost data was last backed up. So a
// restore to the time l.Before brings back all the lost data.
func (l *Loss) include(savedAt time.Time) {
	if savedAt.After(l.Before) {
		l.Before = savedAt.Truncate(time.Millisecond)
	}
}

// findLoss compares the partitions that a broker leads with the latest backup files of all brokers.
// It returns nil if the partitions still have everything that was backed up.
func findLoss(files []*File, now *Observation, started time.Time) *Loss {
	l := &Loss{Started: started}
	l.addLogs(bestLogs(files), now)
	l.addOffsets(bestShards(files), now.Shards)
	l.addSchemas(files, now)
	l.addSettings(withNewestMetadata(files), now)
	if l.Before.IsZero() {
		return nil
	}
	return l
}

func (l *Loss) addLogs(saved map[ident.TopicIDPartition]Log, observed *Observation) {
	for _, now := range observed.Logs {
		old := saved[keyOf(now.Topic, now.Partition)]
		if now.Topic == observed.ShareStateTopic && l.isLost(position{old.End, old.LeaderEpoch, old.At}, now.LeaderEpoch, now.Lineage) {
			l.ShareState = true
			l.include(old.At)
		}
		if old.Copied > old.Start && l.isLost(position{old.Copied, old.LeaderEpoch, old.At}, now.LeaderEpoch, now.Lineage) {
			l.Logs = append(l.Logs, LostLog{Topic: now.Topic, Partition: now.Partition, LeaderEpoch: now.LeaderEpoch})
			l.include(old.At)
		}
	}
}

func (l *Loss) addOffsets(saved map[int32]Shard, led []Shard) {
	for _, now := range led {
		old := saved[now.Partition]
		// Backups by older releases lack the log end offset, old.End. Assume 1 then, because a
		// __consumer_offsets partition with committed offsets has at least one record.
		if !l.isLost(position{max(old.End, 1), old.LeaderEpoch, old.At}, now.LeaderEpoch, now.Lineage) {
			continue
		}
		for _, topic := range changedTopics(old, now) {
			if !slices.Contains(l.Offsets, topic) {
				l.Offsets = append(l.Offsets, topic)
			}
			l.include(old.At)
		}
	}
}

// changedTopics compares the committed offsets in a backup with the current ones. It returns the
// topic of each offset that is now missing or different. Even a higher offset counts as a loss,
// because a consumer that found no offset may have jumped to the log end.
func changedTopics(old, now Shard) (topics []ID) {
	type commit struct {
		group  string
		log    ident.TopicIDPartition
		offset int64
	}
	has := map[commit]bool{}
	for _, g := range now.Groups {
		for _, o := range g.Offsets {
			has[commit{g.ID, keyOf(o.Topic, o.Partition), o.Offset}] = true
		}
	}
	for _, g := range old.Groups {
		for _, o := range g.Offsets {
			if !has[commit{g.ID, keyOf(o.Topic, o.Partition), o.Offset}] {
				topics = append(topics, o.Topic)
			}
		}
	}
	return topics
}

// addSchemas records whether the schemas topic has lost records since the last backup. A completely
// empty topic is not recorded as a loss, because the next backup then keeps the previously saved
// schemas anyway.
func (l *Loss) addSchemas(files []*File, now *Observation) {
	leader := lastSchemasLeader(files, now.LedSchemas.Topic)
	if leader == nil || now.LedSchemas.End == 0 {
		return
	}
	old := leader.Schemas
	if l.isLost(position{old.End, old.LeaderEpoch, old.At}, now.LedSchemas.LeaderEpoch, now.SchemasLineage) {
		l.Schemas = true
		l.include(old.At)
	}
}

// rebuildJump detects that `gregor recover` has rebuilt the metadata. That command raises the
// metadata offset by more than this amount. A running cluster raises it by far less between two
// backups.
const rebuildJump = 100_000_000

func (s *Observation) isRebuiltSince(old *File) bool {
	return s.MetadataOffset-old.MetadataOffset > rebuildJump
}

// addSettings compares the topic and group settings with an earlier backup, and records whether any
// were lost. A difference counts as a loss only if the cluster metadata has since been rebuilt, or
// rolled back to an older copy.
//
// The metadata was rolled back if its offset is now lower than in a backup that predates this
// broker's start. The broker cannot merely be lagging, because it caught up with the metadata when
// it started.
func (l *Loss) addSettings(old *File, now *Observation) {
	isPutBack := now.MetadataOffset < old.MetadataOffset && old.At.Before(l.Started)
	if !isPutBack && !now.isRebuiltSince(old) {
		return
	}
	settings := map[ID]map[string]string{}
	for _, t := range now.Topics {
		settings[t.ID] = t.Settings
	}
	l.Settings = slices.ContainsFunc(old.Topics, func(t Topic) bool {
		return t.Tiered && t.Deleted.IsZero() && !maps.Equal(t.Settings, settings[t.ID])
	})
	for group, had := range old.GroupSettings {
		l.Settings = l.Settings || !maps.Equal(had, now.GroupSettings[group])
	}
	if l.Settings {
		l.include(old.At)
	}
}
