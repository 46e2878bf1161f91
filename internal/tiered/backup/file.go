package backup

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/packed"
)

const (
	fileVersion = 1
	// maxPartitions limits the partition count of a saved topic. It equals the number of partitions
	// that the controller can create in one request.
	maxPartitions = 1_000_000
)

// ErrUnreadable is wrapped by the errors for backup objects that are damaged or have an unknown
// format.
var ErrUnreadable = packed.ErrUnreadable

// ID is the id of a topic or a segment. JSON encodes it as a string.
type ID = metadata.TextUUID

// File is the part of the backup that one broker writes.
type File struct {
	Version    int       `json:"version"`
	ClusterID  string    `json:"cluster_id"`
	Broker     int32     `json:"broker"`
	At         time.Time `json:"at"`
	IntervalMs int64     `json:"interval_ms"` // time between the broker's backups
	// Generation numbers the versions of this broker's backup file. Each version is also stored as
	// an immutable object under its number. It is 0 in the files of release 0.3.0.
	Generation int64 `json:"generation,omitempty"`

	MetadataOffset int64   `json:"metadata_offset"`
	NextProducerID int64   `json:"next_producer_id"`
	Topics         []Topic `json:"topics"`
	Logs           []Log   `json:"logs"`
	Shards         []Shard `json:"group_shards"`

	// This broker's defaults for topic settings.
	TopicDefaults map[string]string            `json:"topic_defaults,omitempty"`
	GroupSettings map[string]map[string]string `json:"group_settings,omitempty"` // keyed by group id

	// value of schema.registry.topic; the topic may not exist
	SchemasTopic string       `json:"schemas_topic,omitempty"`
	Schemas      *SchemasCopy `json:"schemas,omitempty"` // this broker's last copy of SchemasTopic
	// SchemaIDs maps each schema registry context to its highest used or skipped schema id. With
	// it, a restored cluster avoids reusing ids even if the backup of the schemas is unreadable.
	SchemaIDs map[string]int32 `json:"schema_ids,omitempty"`
	// NoRegistry is true if no broker served a schema registry, and the cluster had neither a
	// schemas topic nor a schema id.
	NoRegistry bool `json:"no_registry,omitempty"`
}

// Topic describes a saved topic. Topics without tiered storage are saved too.
type Topic struct {
	Name       string            `json:"name"`
	ID         ID                `json:"id"`
	Partitions int32             `json:"partitions"`
	Replicas   int16             `json:"replication_factor"`
	Settings   map[string]string `json:"settings,omitempty"` // explicit settings, without defaults
	// Inherited contains the retention and durability settings that the topic inherits from the
	// broker. It overlaps with File.TopicDefaults, which the files of release 0.3.0 lack. A restore
	// reads both.
	Inherited map[string]string `json:"inherited,omitempty"`
	Tiered    bool              `json:"tiered,omitempty"`
	Deleted   time.Time         `json:"deleted,omitzero"` // when the broker noticed the topic's deletion
}

// InheritedKeys returns the topic settings that control retention and durability. Their inherited
// values are saved, because a new cluster may have different defaults.
func InheritedKeys() []string {
	return []string{"cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas"}
}

// Log contains the offsets of a partition as its leader saw them. Only tiered partitions and the
// partitions of __share_group_state are saved.
type Log struct {
	Topic       ID        `json:"topic"`
	Partition   int32     `json:"partition"`
	LeaderEpoch int32     `json:"leader_epoch"`
	At          time.Time `json:"at"`
	Start       int64     `json:"start"`
	End         int64     `json:"end"`    // the high watermark
	Copied      int64     `json:"copied"` // the store had the offsets in [Start, Copied)
	// Epochs lists the log's leader epochs, starting with the epoch of the last record that was
	// uploaded to the remote store.
	Epochs      []int32 `json:"epochs,omitempty"`
	EpochStarts []int64 `json:"epoch_starts,omitempty"` // first offset of each entry in Epochs

	// Lineage has the offsets and leader epochs of the live log, and is not saved. It is compared
	// with the previous backup to detect that the partition has lost records.
	Lineage catalog.Lineage `json:"-"`
}

// HasSkipped reports whether the log has moved past a leader epoch without containing a record of
// that epoch. Any remote record with that epoch then comes from a log that has diverged from this
// one.
func (l *Log) HasSkipped(epoch int32) bool {
	return len(l.Epochs) > 0 && l.Epochs[0] < epoch && epoch < l.LeaderEpoch && !slices.Contains(l.Epochs, epoch)
}

// HasGoneOnWithout reports whether the partition has discarded the record at offset in the remote
// segment s, for example in an unclean election or a restore. It judges by l, the partition's state
// in a backup.
//
// The result is true if the segment was uploaded before the backup was taken, and either:
//   - at that offset, l has a later leader epoch than the segment, or
//   - the leader epochs of l skip the record's epoch.
func (l *Log) HasGoneOnWithout(s tiered.Segment, offset int64) bool {
	epoch := catalog.Lineage{Epochs: s.Epochs}.EpochAt(offset)
	next := slices.IndexFunc(l.Epochs, func(e int32) bool { return e > epoch })
	isReplaced := next >= 0 && next < len(l.EpochStarts) && l.EpochStarts[next] <= offset
	return epoch >= 0 && s.EventMs < l.At.UnixMilli() && (isReplaced || l.HasSkipped(epoch))
}

// Shard is the backup of all groups in one partition of __consumer_offsets, as saved by that
// partition's leader.
type Shard struct {
	Partition   int32     `json:"partition"`
	LeaderEpoch int32     `json:"leader_epoch"`
	At          time.Time `json:"at"`
	Groups      []Group   `json:"groups,omitempty"`
	End         int64     `json:"end,omitempty"` // the high watermark

	// Lineage has the offsets and leader epochs of the live log, and is not saved. It is compared
	// with the previous backup to detect that the partition has lost records.
	Lineage catalog.Lineage `json:"-"`
}

// Group is the backup of one group's offsets in topics with tiered storage.
type Group struct {
	ID      string   `json:"id"`
	Share   bool     `json:"share,omitempty"` // true for a share group, whose Offsets are start offsets
	Offsets []Offset `json:"offsets"`
	// Unread is true if the broker failed to read the group's offsets. The offsets from the
	// previous file are then kept.
	Unread bool `json:"-"`
}

// Offset is the committed offset of a group in one partition.
type Offset struct {
	Topic     ID     `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  []byte `json:"metadata,omitempty"` // bytes, because clients need not send UTF-8
}

// fingerprint returns a hash of the fields that affect a restore. It ignores timestamps and other
// fields that change at every interval.
func (f *File) fingerprint() (string, error) {
	timeless := *f
	timeless.At = time.Time{}
	timeless.Generation = 0
	timeless.MetadataOffset = 0
	timeless.Logs = slices.Clone(f.Logs)
	for i := range timeless.Logs {
		timeless.Logs[i].At = time.Time{}
	}
	timeless.Shards = slices.Clone(f.Shards)
	for i := range timeless.Shards {
		timeless.Shards[i].At = time.Time{}
		timeless.Shards[i].End = 0
	}
	if f.Schemas != nil {
		timeless.Schemas = &SchemasCopy{Segment: f.Schemas.Segment}
	}
	text, err := json.Marshal(timeless)
	return packed.Checksum(text), err
}

// Encode serializes the backup file as gzipped JSON. The gzip checksum lets readers detect damage.
func (f *File) Encode() ([]byte, error) { return packed.Encode(f) }

// Decode parses a backup file that [File.Encode] has serialized.
func Decode(content []byte) (*File, error) {
	var f File
	err := packed.Decode(content, &f)
	if err != nil {
		return nil, err
	}
	if f.Version != fileVersion {
		return nil, fmt.Errorf("%w: it has the version %d, and this program knows only %d", ErrUnreadable, f.Version, fileVersion)
	}
	for _, t := range f.Topics {
		if t.Partitions < 1 || t.Partitions > maxPartitions {
			return nil, fmt.Errorf("%w: topic %q has %d partitions", ErrUnreadable, t.Name, t.Partitions)
		}
	}
	return &f, nil
}
