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

// rivalWindow is how much older than the newest entry another one may be, and still win by its epoch or offset. Within it the time
// does not count, because a broker that is cut off from the others goes on writing stale entries. Beyond it the epoch does not
// count, because a cluster whose metadata was rebuilt may repeat epochs and offsets.
const rivalWindow = time.Hour

// Backup is what the objects of all brokers and clusters say together.
type Backup struct {
	At             time.Time // of the newest object; zero if there is none
	NextProducerID int64
	Topics         map[metadata.UUID]*Saved
	Schemas        []*SavedSchemas // of each cluster that had the topic, the oldest first
	// CompleteAt is the last time at which a cluster that knew every topic of the prefix has listed them. A topic that has older
	// segments and is not in Topics had been deleted by then.
	CompleteAt time.Time
	Unreadable []error
	// AbsentBrokers have no generation that is as old as the time of [ReadAt].
	AbsentBrokers []int32
}

// Saved is a topic as the last cluster that had it saw it.
type Saved struct {
	Topic
	At     time.Time
	Logs   map[int32]Log // by partition
	Groups []Group       // by id, each with its offsets in this topic
	// FormerLogs are those of the cluster from which this one had restored the topic.
	FormerLogs map[int32]Log
	// Schemas are those of its cluster, or else of the last one before it that had some. It may be nil.
	Schemas *SavedSchemas

	// All topics of a cluster share these.
	Defaults      map[string]string // for the settings of topics; nil if only older releases have written
	GroupSettings map[string]map[string]string
	Losses        []*Loss
}

// Merge returns what the objects say together.
func Merge(clusters []*Cluster) *Backup {
	b := &Backup{Topics: map[metadata.UUID]*Saved{}}
	var written []*Cluster
	for _, c := range clusters {
		b.Unreadable = append(b.Unreadable, c.Unreadable...)
		if len(c.Files) > 0 {
			written = append(written, c)
		}
	}
	// The clusters have owned the prefix one after the other.
	slices.SortFunc(written, func(c, d *Cluster) int { return c.LastWritten().Compare(d.LastWritten()) })
	for _, c := range written {
		b.add(c)
	}
	return b
}

// LastWritten returns the time of the newest object, or zero.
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
			// A topic that the current object lacks is gone, also if its broker has never seen it.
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
		// A cluster that has not finished restoring a topic knows less about it than the store does.
		if saved.Settings[metadata.RestoreKey] == "" {
			b.Topics[metadata.UUID(id)] = saved
		}
	}
}

// dateDeletions gives each deleted topic the first time at which a broker found it gone, so that all earlier generations have it.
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

// sharedSettings returns the defaults of topics and the settings of groups, which older releases do not save. Where the brokers differ
// in their retention it takes the longest, because any of them may have led.
func sharedSettings(files []*File, current *File) (defaults map[string]string, ofGroups map[string]map[string]string) {
	files = slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return f.TopicDefaults == nil })
	if len(files) == 0 {
		return nil, nil
	}
	newest := withNewestMetadata(files)
	if current.At.Sub(newest.At) > rivalWindow {
		return nil, newest.GroupSettings // the cluster was rolled back
	}
	defaults = maps.Clone(newest.TopicDefaults)
	for _, f := range files {
		for _, key := range []string{"retention.ms", "retention.bytes"} {
			if newest.At.Sub(f.At) <= rivalWindow && limitOf(f.TopicDefaults[key]) > limitOf(defaults[key]) {
				defaults[key] = f.TopicDefaults[key]
			}
		}
	}
	return defaults, newest.GroupSettings
}

// limitOf orders the values of a retention. A negative one means no limit, and becomes higher than all others.
func limitOf(value string) uint64 {
	n, _ := strconv.ParseInt(value, 10, 64)
	return uint64(n)
}

// bestLogs returns what the last leader of each log has saved.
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

// LogOf returns what the last leader of a partition has saved, or a zero Log.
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

// bestShards returns what the last leader of each shard has saved.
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

// best returns the entry with the highest rank among those within rivalWindow of the newest, and of those the newest.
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
