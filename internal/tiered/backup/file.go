package backup

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

const (
	fileVersion = 1
	// maxFileBytes limits an object before and after decompression. It is room for about five million committed offsets.
	maxFileBytes = 512 << 20
	// maxPartitions is the most that the controller creates for one topic at once.
	maxPartitions = 1_000_000
)

// ErrUnreadable is wrapped by the error for an object that is no backup.
var ErrUnreadable = errors.New("the backup cannot be read")

// ID is the id of a topic or a segment, as text in JSON.
type ID = metadata.TextUUID

// File is the object of one broker.
type File struct {
	Version    int       `json:"version"`
	ClusterID  string    `json:"cluster_id"`
	Broker     int32     `json:"broker"`
	At         time.Time `json:"at"`
	IntervalMs int64     `json:"interval_ms"` // after which the broker writes again, if it runs
	// Generation is the number of the generation that says the same. It is 0 in the files of older releases.
	Generation int64 `json:"generation,omitempty"`

	MetadataOffset int64   `json:"metadata_offset"`
	NextProducerID int64   `json:"next_producer_id"`
	Topics         []Topic `json:"topics"`
	Logs           []Log   `json:"logs"`
	Shards         []Shard `json:"group_shards"`

	TopicDefaults map[string]string            `json:"topic_defaults,omitempty"` // what a topic without settings has on this broker
	GroupSettings map[string]map[string]string `json:"group_settings,omitempty"` // by group

	SchemasTopic string       `json:"schemas_topic,omitempty"` // schema.registry.topic, which need not exist
	Schemas      *SchemasCopy `json:"schemas,omitempty"`       // the last copy that this broker has made of it
	// SchemaIDs are the highest that were given or skipped, by context. A restore needs them also if it cannot read the copy.
	SchemaIDs map[string]int32 `json:"schema_ids,omitempty"`
	// NoRegistry says that no broker served a registry, and that the cluster had neither its topic nor any schema id.
	NoRegistry bool `json:"no_registry,omitempty"`
}

// Topic is a topic, with or without tiered storage.
type Topic struct {
	Name       string            `json:"name"`
	ID         ID                `json:"id"`
	Partitions int32             `json:"partitions"`
	Replicas   int16             `json:"replication_factor"`
	Settings   map[string]string `json:"settings,omitempty"` // the topic's own
	// Inherited has the values of [InheritedKeys] that the topic gets from the broker. Older releases know no File.TopicDefaults.
	Inherited map[string]string `json:"inherited,omitempty"`
	Tiered    bool              `json:"tiered,omitempty"`
	Deleted   time.Time         `json:"deleted,omitzero"` // when the broker found it gone
}

// InheritedKeys are the settings that decide which records are kept, and how safely. A new cluster may have other defaults for them.
func InheritedKeys() []string {
	return []string{"cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas"}
}

// Log is a partition with tiered storage or of __share_group_state, as its leader saw it.
type Log struct {
	Topic       ID        `json:"topic"`
	Partition   int32     `json:"partition"`
	LeaderEpoch int32     `json:"leader_epoch"`
	At          time.Time `json:"at"`
	Start       int64     `json:"start"`
	End         int64     `json:"end"`    // the high watermark
	Copied      int64     `json:"copied"` // the store had the records from Start to below here
	// Epochs are those of the last copied record and of all later ones.
	Epochs      []int32 `json:"epochs,omitempty"`
	EpochStarts []int64 `json:"epoch_starts,omitempty"` // the first offset of each of them

	Lineage catalog.Lineage `json:"-"` // only in a Sight
}

// HasSkipped reports whether the log has gone past an epoch without any record of it. Such records are of another history.
func (l *Log) HasSkipped(epoch int32) bool {
	return len(l.Epochs) > 0 && l.Epochs[0] < epoch && epoch < l.LeaderEpoch && !slices.Contains(l.Epochs, epoch)
}

// HasGoneOnWithout reports whether the log had begun a later epoch at or before a record of a segment, when that was in the store already.
// A restore has then left the record out, or a leader has given it up.
func (l *Log) HasGoneOnWithout(s tiered.Segment, offset int64) bool {
	epoch := catalog.Lineage{Epochs: s.Epochs}.EpochAt(offset)
	next := slices.IndexFunc(l.Epochs, func(e int32) bool { return e > epoch })
	isReplaced := next >= 0 && next < len(l.EpochStarts) && l.EpochStarts[next] <= offset
	return epoch >= 0 && s.EventMs < l.At.UnixMilli() && (isReplaced || l.HasSkipped(epoch))
}

// Shard has all groups of one partition of __consumer_offsets, as its leader saw them.
type Shard struct {
	Partition   int32     `json:"partition"`
	LeaderEpoch int32     `json:"leader_epoch"`
	At          time.Time `json:"at"`
	Groups      []Group   `json:"groups,omitempty"`
	End         int64     `json:"end,omitempty"` // the high watermark

	Lineage catalog.Lineage `json:"-"` // only in a Sight
}

// Group has the offsets of a group in topics with tiered storage.
type Group struct {
	ID      string   `json:"id"`
	Share   bool     `json:"share,omitempty"` // it is a share group, and the offsets are the starts of its share partitions
	Offsets []Offset `json:"offsets"`
	// Unread says that the broker could not learn the offsets this time, so that those of its last object stay.
	Unread bool `json:"-"`
}

// Offset is where a group goes on in a partition.
type Offset struct {
	Topic     ID     `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Metadata  []byte `json:"metadata,omitempty"` // bytes, because clients need not send UTF-8
}

// fingerprint is the same for files from which a restore makes the same.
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
	return checksumOf(text), err
}

// Encode returns the content of the object: JSON in gzip, which adds a checksum.
func (f *File) Encode() ([]byte, error) { return pack(f) }

func pack(value any) ([]byte, error) {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("the backup has %d bytes, and a restore reads at most %d", len(text), maxFileBytes)
	}
	_, err = packer.Write(text)
	err = errors.Join(err, packer.Close())
	return packed.Bytes(), err
}

// Decode reads the content of an object.
func Decode(content []byte) (*File, error) {
	var f File
	err := unpack(content, &f)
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

func unpack(content []byte, into any) error {
	var text []byte
	unpacker, err := gzip.NewReader(bytes.NewReader(content))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(unpacker, maxFileBytes+1))
	}
	if len(text) > maxFileBytes {
		return fmt.Errorf("%w: it has more than %d bytes", ErrUnreadable, maxFileBytes)
	}
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("%w: %v", ErrUnreadable, err)
	}
	return nil
}
