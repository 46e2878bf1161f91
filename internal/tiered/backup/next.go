package backup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/catalog"
)

const (
	// keepHandedOver is how long a broker repeats what it last knew about a log or a shard that another broker now leads.
	keepHandedOver = 24 * time.Hour
	// keptDeletions is how many deleted topics a broker remembers.
	keptDeletions = 10_000
)

// Sight is what a broker sees at one moment.
type Sight struct {
	File // without what the broker could not read

	// LogLedElsewhere and ShardLedElsewhere report whether another broker is the leader.
	LogLedElsewhere   func(topic ID, partition int32) bool
	ShardLedElsewhere func(partition int32) bool
	// LedSchemas is zero unless this broker leads the topic of the schemas. ReadSchemas then returns its batches.
	LedSchemas     SchemasLog
	SchemasLineage catalog.Lineage
	ReadSchemas    func(ctx context.Context) ([]byte, error)
	// ShareStateTopic is the id of __share_group_state. Its logs are saved only so that their next leader can notice a loss.
	ShareStateTopic ID
	// Lacks says why something that this broker leads is not in File.
	Lacks error
}

// next returns the object that replaces last. What the broker no longer sees stays as it was: its new leader may not have written
// it yet, or may not exist. So a broker that has just started, or is about to stop, never empties the backup.
func next(last *File, now *Sight) *File {
	f := now.File
	f.Version = fileVersion
	f.Topics = nextTopics(last, now)
	f.Logs = nextLogs(last, now)
	f.Shards = nextShards(last, now)
	f.Schemas = cmp.Or(now.Schemas, last.Schemas)
	return &f
}

func nextTopics(last *File, now *Sight) []Topic {
	exists := map[ID]bool{}
	for _, t := range now.Topics {
		exists[t.ID] = true
	}
	var deleted []Topic
	for _, t := range last.Topics {
		if exists[t.ID] || !t.Tiered {
			continue
		}
		if t.Deleted.IsZero() {
			t.Deleted = now.At
		}
		deleted = append(deleted, t)
	}
	slices.SortStableFunc(deleted, func(a, b Topic) int { return b.Deleted.Compare(a.Deleted) })
	return slices.Concat(now.Topics, deleted[:min(len(deleted), keptDeletions)])
}

func keyOf(topic ID, partition int32) ident.TopicIDPartition {
	return ident.TopicIDPartition{TopicID: ident.UUID(topic), Partition: partition}
}

func nextLogs(last *File, now *Sight) []Log {
	tiered := map[ID]bool{now.ShareStateTopic: true}
	for _, t := range now.Topics {
		tiered[t.ID] = t.Tiered
	}
	seen := map[ident.TopicIDPartition]bool{}
	for _, l := range now.Logs {
		seen[keyOf(l.Topic, l.Partition)] = true
	}
	logs := slices.Clone(now.Logs)
	for _, l := range last.Logs {
		if seen[keyOf(l.Topic, l.Partition)] {
			continue
		}
		isOld := now.At.Sub(l.At) > keepHandedOver
		if isOld && (!tiered[l.Topic] || now.LogLedElsewhere(l.Topic, l.Partition)) {
			continue
		}
		logs = append(logs, l)
	}
	return logs
}

func nextShards(last *File, now *Sight) []Shard {
	seen := map[int32]bool{}
	for _, s := range now.Shards {
		seen[s.Partition] = true
	}
	shards := slices.Clone(now.Shards)
	keepUnread(shards, last)
	for _, s := range last.Shards {
		isOld := now.At.Sub(s.At) > keepHandedOver
		if seen[s.Partition] || isOld && now.ShardLedElsewhere(s.Partition) {
			continue
		}
		shards = append(shards, s)
	}
	slices.SortFunc(shards, func(a, b Shard) int { return cmp.Compare(a.Partition, b.Partition) })
	return shards
}

// keepUnread gives the groups that could not be read the offsets that they had.
func keepUnread(shards []Shard, last *File) {
	known := map[string][]Offset{}
	for _, s := range last.Shards {
		for _, g := range s.Groups {
			known[g.ID] = g.Offsets
		}
	}
	for _, s := range shards {
		for i, g := range s.Groups {
			if g.Unread {
				s.Groups[i] = Group{ID: g.ID, Share: g.Share, Offsets: known[g.ID]}
			}
		}
	}
}
