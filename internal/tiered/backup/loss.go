package backup

import (
	"maps"
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

// Loss says that a new leader lacks something that the backup had: its disk was lost, its election was unclean, or older directories
// were put back. The generations from then on describe a damaged cluster.
type Loss struct {
	Before  time.Time `json:"before"`  // the backup of this time still has all of it
	Started time.Time `json:"started"` // when the process began that has noticed it

	Logs    []LostLog `json:"logs,omitempty"`
	Offsets []ID      `json:"offsets,omitempty"` // the topics in which groups have lost offsets
	Schemas bool      `json:"schemas,omitempty"`
	// ShareState says that share groups have lost positions, in whichever topics.
	ShareState bool `json:"share_state,omitempty"`
	// Settings says that settings of tiered topics or of groups were lost with the metadata.
	Settings bool `json:"settings,omitempty"`
	// Unknown says that the object is damaged, so that anything may have been lost.
	Unknown bool `json:"-"`
}

// LostLog is a partition whose leader lacks records that had been copied.
type LostLog struct {
	Topic       ID    `json:"topic"`
	Partition   int32 `json:"partition"`
	LeaderEpoch int32 `json:"leader_epoch"` // of that leader
}

func decodeLoss(content []byte) (*Loss, error) {
	var l Loss
	return &l, unpack(content, &l)
}

// HasRecordsOf reports whether a topic has lost records.
func (l *Loss) HasRecordsOf(topic ID) bool {
	return l.Unknown || slices.ContainsFunc(l.Logs, func(lost LostLog) bool { return lost.Topic == topic })
}

// Disowns reports whether a segment was copied before the loss, in an epoch that the cluster has used again since. That happens when
// older metadata is put back, and then only the time tells the two histories apart.
func (l *Loss) Disowns(s tiered.Segment) bool {
	return s.EventMs < l.Started.UnixMilli() && slices.ContainsFunc(l.Logs, func(lost LostLog) bool {
		isSame := lost.Topic == ID(s.Partition.TopicID) && lost.Partition == s.Partition.Index
		return isSame && (catalog.Lineage{Epochs: s.Epochs}).EpochAt(s.Last) >= lost.LeaderEpoch
	})
}

// position says that a leader had all records below end committed.
type position struct {
	end         int64
	leaderEpoch int32
	at          time.Time
}

// isLost reports whether a leader lacks records of a saved position. Its log is then shorter, or has filled those offsets in a later
// epoch. Deletions by users and by retention do neither, and compaction can only make the epoch of an offset seem earlier.
func (l *Loss) isLost(saved position, leaderEpoch int32, has catalog.Lineage) bool {
	if saved.leaderEpoch > leaderEpoch && saved.at.After(l.Started) {
		return false // this broker does not know yet that it no longer leads
	}
	return has.End < saved.end || has.EpochAt(saved.end-1) > saved.leaderEpoch
}

// include moves Before up to when something was last saved. What was saved earlier has stayed in the backup until then.
func (l *Loss) include(savedAt time.Time) {
	if savedAt.After(l.Before) {
		l.Before = savedAt.Truncate(time.Millisecond)
	}
}

// findLoss compares what a broker leads with the latest files of all brokers. It returns nil if nothing is lost.
func findLoss(files []*File, now *Sight, started time.Time) *Loss {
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

func (l *Loss) addLogs(saved map[ident.TopicIDPartition]Log, sight *Sight) {
	for _, now := range sight.Logs {
		old := saved[keyOf(now.Topic, now.Partition)]
		if now.Topic == sight.ShareStateTopic && l.isLost(position{old.End, old.LeaderEpoch, old.At}, now.LeaderEpoch, now.Lineage) {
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
		// Older brokers do not save the end, but a log with offsets has a first record.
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

// changedTopics returns the topic of each offset of old that is gone or different. A higher one counts too, because a consumer that
// finds no offset may jump to the end.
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

// addSchemas ignores an empty topic, which does not replace the last copy.
func (l *Loss) addSchemas(files []*File, now *Sight) {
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

// rebuildJump is less than gregor recover adds to the offset of the metadata, and more than a cluster adds between two backups.
const rebuildJump = 100_000_000

func (s *Sight) isRebuiltSince(old *File) bool {
	return s.MetadataOffset-old.MetadataOffset > rebuildJump
}

// addSettings counts a change as a loss only if the metadata does not continue the saved one. A broker catches up when it starts, so
// it can merely lag behind a file only if that is newer than its process.
func (l *Loss) addSettings(old *File, now *Sight) {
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
