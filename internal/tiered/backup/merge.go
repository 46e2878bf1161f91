package backup

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
)

// rivalWindow is used when the backups of several brokers describe the same item, such as a
// partition. The entry with the highest epoch or offset wins, but only among the entries saved
// within rivalWindow of the newest one.
//
// The newest entry is not always right, because an isolated broker keeps saving stale entries with
// new timestamps. The highest epoch or offset is not always right either, because a cluster with
// rebuilt metadata may go back to lower numbers.
const rivalWindow = time.Hour

// Backup is the result of merging the backup files that all brokers have written, including those
// of earlier clusters.
type Backup struct {
	At             time.Time // time of the newest file; zero if there is none
	NextProducerID int64
	Topics         map[metadata.UUID]*Saved
	Schemas        []*SavedSchemas // one entry for each cluster with a schemas topic, oldest first
	// CompleteAt is the time of the last backup that is known to list all topics. A cluster that
	// was itself restored may lack some topics, so its backups do not count.
	//
	// If a topic is missing from Topics, and all its remote segments are older than CompleteAt,
	// then the topic was deleted.
	CompleteAt time.Time
	Unreadable []error
	// AbsentBrokers lists the brokers that have no backup for the time passed to [ReadAt].
	AbsentBrokers []int32
}

// Saved is the backup of one topic, taken from the most recent cluster that had the topic.
type Saved struct {
	Topic
	At     time.Time
	Logs   map[int32]Log // keyed by partition
	Groups []Group       // sorted by id, with only the offsets in this topic
	// FormerLogs is set if the topic has been restored before. Suppose that cluster B restored the
	// topic from cluster A's backup, and then wrote this backup. Logs then describes the partitions
	// in B, and FormerLogs those in A.
	FormerLogs map[int32]Log
	// Schemas is the backup of the schema registry's topic, from the same cluster as this topic. If
	// that cluster had no schemas, it comes from the most recent earlier cluster that had some. It
	// may be nil.
	Schemas *SavedSchemas

	// The remaining fields are shared by all topics of a cluster.
	Defaults      map[string]string // topic defaults; nil if only older releases wrote the backup
	GroupSettings map[string]map[string]string
	Losses        []*Loss
}

// Merge combines the files of all brokers and clusters into one Backup.
func Merge(clusters []*Cluster) *Backup {
	b := &Backup{Topics: map[metadata.UUID]*Saved{}}
	var written []*Cluster
	for _, c := range clusters {
		b.Unreadable = append(b.Unreadable, c.Unreadable...)
		if len(c.Files) > 0 {
			written = append(written, c)
		}
	}
	// These clusters used the same location in the remote store, one after another. Add their
	// backups oldest first, so that the later ones win.
	slices.SortFunc(written, func(c, d *Cluster) int { return c.LastWritten().Compare(d.LastWritten()) })
	for _, c := range written {
		b.add(c)
	}
	return b
}

// LastWritten returns when the cluster last wrote a backup, or the zero time if it has no backup.
func (c *Cluster) LastWritten() time.Time {
	var last time.Time
	for _, f := range c.Files {
		if f.At.After(last) {
			last = f.At
		}
	}
	return last
}

func (b *Backup) add(c *Cluster) {
	b.At = c.LastWritten()
	current := withNewestMetadata(c.Files)
	if !c.Restored {
		b.CompleteAt = current.At
	}
	topics := map[ID]*Saved{}
	for _, f := range c.Files {
		b.NextProducerID = max(b.NextProducerID, f.NextProducerID)
		for _, t := range f.Topics {
			// Mark every topic as deleted for now. If a topic still exists in the newest metadata,
			// the next loop overwrites its entry.
			if t.Tiered && topics[t.ID] == nil {
				t.Deleted = cmp.Or(t.Deleted, current.At)
				topics[t.ID] = &Saved{Topic: t, At: f.At, Logs: map[int32]Log{}}
			}
		}
	}
	for _, t := range current.Topics {
		topics[t.ID] = &Saved{Topic: t, At: current.At, Logs: map[int32]Log{}}
	}
	dateDeletions(topics, c.Files)
	addLogs(topics, c.Files)
	addGroups(topics, c.Files)
	if schemas := c.schemas(current); schemas != nil {
		b.Schemas = append(b.Schemas, schemas)
	}
	defaults, groupSettings := sharedSettings(c.Files, current)
	for id, saved := range topics {
		saved.Defaults = defaults
		saved.GroupSettings = groupSettings
		saved.Losses = c.Losses
		if former := b.Topics[metadata.UUID(id)]; former != nil {
			saved.FormerLogs = former.Logs
		}
		if len(b.Schemas) > 0 {
			saved.Schemas = b.Schemas[len(b.Schemas)-1]
		}
		// Skip a topic whose restore is unfinished: the previous cluster's backup of the topic is
		// more complete.
		if saved.Settings[metadata.RestoreKey] == "" {
			b.Topics[metadata.UUID(id)] = saved
		}
	}
}

// dateDeletions sets the deletion time of each deleted topic to the earliest time at which a broker
// noticed the deletion. All backups from before that time still contain the topic.
func dateDeletions(topics map[ID]*Saved, files []*File) {
	for _, f := range files {
		for _, t := range f.Topics {
			if saved := topics[t.ID]; saved != nil && !t.Deleted.IsZero() && t.Deleted.Before(saved.Deleted) {
				saved.Deleted = t.Deleted
			}
		}
	}
}

func withNewestMetadata(files []*File) *File {
	return best(files, func(f *File) (time.Time, int64) { return f.At, f.MetadataOffset })
}

// sharedSettings merges the topic defaults and the group settings from the brokers' backups. It
// skips backups from older releases, which contain neither. If the brokers have different default
// retentions, it returns the longest, because any broker may have led a given partition.
func sharedSettings(files []*File, current *File) (defaults map[string]string, ofGroups map[string]map[string]string) {
	files = slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return f.TopicDefaults == nil })
	if len(files) == 0 {
		return nil, nil
	}
	newest := withNewestMetadata(files)
	if current.At.Sub(newest.At) > rivalWindow {
		// The recent backups have no topic defaults, so the cluster was downgraded to a release
		// that does not save them. Those in the older backups may be stale.
		return nil, newest.GroupSettings
	}
	defaults = maps.Clone(newest.TopicDefaults)
	for _, f := range files {
		for _, key := range []string{"retention.ms", "retention.bytes"} {
			if newest.At.Sub(f.At) <= rivalWindow && retentionRank(f.TopicDefaults[key]) > retentionRank(defaults[key]) {
				defaults[key] = f.TopicDefaults[key]
			}
		}
	}
	return defaults, newest.GroupSettings
}

// retentionRank converts a retention setting to a number that is higher for a longer retention. A
// negative value means no limit, and wraps around to exceed all limits.
func retentionRank(value string) uint64 {
	n, _ := strconv.ParseInt(value, 10, 64)
	return uint64(n)
}

// bestLogs returns, for each partition, the entry saved by its most recent leader.
func bestLogs(files []*File) map[ident.TopicIDPartition]Log {
	rivals := map[ident.TopicIDPartition][]Log{}
	for _, f := range files {
		for _, l := range f.Logs {
			key := keyOf(l.Topic, l.Partition)
			rivals[key] = append(rivals[key], l)
		}
	}
	winners := map[ident.TopicIDPartition]Log{}
	for key, logs := range rivals {
		winners[key] = best(logs, func(l Log) (time.Time, int64) { return l.At, int64(l.LeaderEpoch) })
	}
	return winners
}

// LogOf returns the entry saved by the most recent leader of a partition, or a zero Log.
func (c *Cluster) LogOf(topic metadata.UUID, partition int32) Log {
	return c.logs[keyOf(ID(topic), partition)]
}

func addLogs(topics map[ID]*Saved, files []*File) {
	for _, l := range bestLogs(files) {
		if saved := topics[l.Topic]; saved != nil {
			saved.Logs[l.Partition] = l
		}
	}
}

// bestShards chooses one backup of the groups for each partition of __consumer_offsets. If several
// brokers have saved a partition's groups, the most recent leader's backup wins.
func bestShards(files []*File) map[int32]Shard {
	rivals := map[int32][]Shard{}
	for _, f := range files {
		for _, s := range f.Shards {
			rivals[s.Partition] = append(rivals[s.Partition], s)
		}
	}
	winners := map[int32]Shard{}
	for partition, shards := range rivals {
		winners[partition] = best(shards, func(s Shard) (time.Time, int64) { return s.At, int64(s.LeaderEpoch) })
	}
	return winners
}

func addGroups(topics map[ID]*Saved, files []*File) {
	var groups []Group
	shards := bestShards(files)
	for _, partition := range slices.Sorted(maps.Keys(shards)) {
		groups = append(groups, shards[partition].Groups...)
	}
	slices.SortStableFunc(groups, func(a, b Group) int { return cmp.Compare(a.ID, b.ID) })
	for _, g := range groups {
		for _, o := range g.Offsets {
			if saved := topics[o.Topic]; saved != nil {
				saved.addOffset(g, o)
			}
		}
	}
}

func (s *Saved) addOffset(g Group, o Offset) {
	if len(s.Groups) == 0 || s.Groups[len(s.Groups)-1].ID != g.ID {
		s.Groups = append(s.Groups, Group{ID: g.ID, Share: g.Share})
	}
	last := &s.Groups[len(s.Groups)-1]
	last.Offsets = append(last.Offsets, o)
}

// best chooses among entries that the backups of several brokers have for the same item, such as a
// partition. It ignores entries that are more than rivalWindow older than the newest one. Of the
// rest, the highest rank (an epoch or an offset) wins. If ranks are equal, the newer entry wins.
func best[T any](rivals []T, measure func(T) (at time.Time, rank int64)) T {
	winner := slices.MaxFunc(rivals, func(a, b T) int {
		atA, _ := measure(a)
		atB, _ := measure(b)
		return atA.Compare(atB)
	})
	newest, _ := measure(winner)
	for _, rival := range rivals {
		at, rank := measure(rival)
		winnerAt, winnerRank := measure(winner)
		if newest.Sub(at) <= rivalWindow && cmp.Or(cmp.Compare(rank, winnerRank), at.Compare(winnerAt)) > 0 {
			winner = rival
		}
	}
	return winner
}
