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
	// keepHandedOver is how long a partition stays in a broker's backup file after another broker
	// has become its leader.
	keepHandedOver = 24 * time.Hour
	// keptDeletions is how many deleted topics a broker remembers.
	keptDeletions = 10_000
)

// Observation is the state of one broker at one moment, from which the next backup file is built.
type Observation struct {
	File // omits the parts that the broker failed to read

	// LogLedElsewhere reports whether another broker leads a partition. ShardLedElsewhere does the
	// same for a partition of __consumer_offsets.
	LogLedElsewhere   func(topic ID, partition int32) bool
	ShardLedElsewhere func(partition int32) bool
	// LedSchemas describes the schemas topic if this broker leads it, and is zero otherwise.
	// ReadSchemas returns the batches of that topic.
	LedSchemas     SchemasLog
	SchemasLineage catalog.Lineage
	ReadSchemas    func(ctx context.Context) ([]byte, error)
	// ShareStateTopic is the id of __share_group_state. The offsets of its partitions are saved
	// only so that a later leader can detect that records were lost.
	ShareStateTopic ID
	// ReadErr is non-nil if File is incomplete, because reading a partition that this broker leads
	// has failed.
	ReadErr error
}

// next builds this broker's next backup file from the previous file and the current state. It keeps
// the entries of partitions that the broker no longer leads, because a new leader may not exist or
// may not have saved them yet. So a broker that is starting or stopping never empties the backup.
func next(last *File, now *Observation) *File {
	f := now.File
	f.Version = fileVersion
	f.Topics = nextTopics(last, now)
	f.Logs = nextLogs(last, now)
	f.Shards = nextShards(last, now)
	f.Schemas = cmp.Or(now.Schemas, last.Schemas)
	return &f
}

func nextTopics(last *File, now *Observation) []Topic {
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

func nextLogs(last *File, now *Observation) []Log {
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

func nextShards(last *File, now *Observation) []Shard {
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

// keepUnread handles the groups whose committed offsets could not be read. They keep their offsets
// from the previous backup file.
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
