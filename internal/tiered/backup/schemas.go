package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
	"gregor/internal/tiered/inventory"
	"gregor/internal/tiered/layout"
	"gregor/internal/tiered/owner"
)

const (
	// DefaultSchemasTopic is the default of schema.registry.topic. Backup files of older releases
	// do not record the topic's name, so this name is assumed for them.
	DefaultSchemasTopic = "_schemas"
	// MaxSchemasBytes limits the size of a backup of the schemas topic, because it is held in
	// memory to upload or restore it.
	MaxSchemasBytes = 512 << 20
)

// SchemasLog identifies a version of the schema registry's topic. Equal values imply equal schemas.
type SchemasLog struct {
	Topic       ID    `json:"topic"`
	LeaderEpoch int32 `json:"leader_epoch"`
	End         int64 `json:"end"` // the high watermark
}

// SchemasCopy identifies an uploaded copy of all batches of the schema registry's topic.
type SchemasCopy struct {
	SchemasLog
	Segment ID        `json:"segment"`
	At      time.Time `json:"at"` // when the copy was last known to be up to date
}

// schemasFolder returns the folder in the remote store to which a broker uploads its backups of the
// schemas topic. The path is relative to the store's prefix, and lacks the trailing topic id.
func schemasFolder(cluster metadata.UUID, broker int32) string {
	return owner.Cluster{MetadataTopic: cluster}.Key("", fmt.Sprint("schemas-", broker))
}

// schemasFolders returns all folders that may have a broker's backups of the schemas topic. Release
// 0.4.0 has stored each backup in both, and some may be left only in the second.
func schemasFolders(cluster metadata.UUID, broker int32) []string {
	return []string{schemasFolder(cluster, broker), owner.Cluster{MetadataTopic: cluster}.Key("", fmt.Sprint("kept-schemas-", broker))}
}

// segmentIn describes a backup of the schemas topic as a remote segment, so that it gets the same
// checksums, compression and encryption as other records.
//
// The object keys of a segment begin with its topic name. Using the folder argument as that name
// places the backup below gregor/, where it cannot be mistaken for a segment of a real topic.
func (c *SchemasCopy) segmentIn(folder string) tiered.Segment {
	return tiered.Segment{
		Partition: tiered.Partition{Topic: folder, TopicID: metadata.UUID(c.Topic)},
		ID:        metadata.UUID(c.Segment),
		Last:      c.End - 1,
	}
}

// SavedSchemas is the backup of one cluster's schema registry topic.
type SavedSchemas struct {
	Topic
	// Cluster identifies the cluster that saved the schemas, by the topic id of its
	// __remote_log_metadata.
	Cluster metadata.UUID
	Copy    *SchemasCopy // nil if no leader has uploaded a copy
	Losses  []*Loss      // the data losses recorded in that cluster's backup

	broker int32 // the broker that uploaded Copy
}

// schemas returns the backup of the schema registry's topic. It returns nil if the cluster had no
// registry topic. It also returns nil if the topic used tiered storage, because it is then restored
// from its remote segments like any other topic.
func (c *Cluster) schemas(current *File) *SavedSchemas {
	name := cmp.Or(current.SchemasTopic, DefaultSchemasTopic)
	i := slices.IndexFunc(current.Topics, func(t Topic) bool { return t.Name == name && !t.Tiered })
	if i < 0 {
		return nil
	}
	saved := &SavedSchemas{Topic: current.Topics[i], Cluster: c.MetadataTopic, Losses: c.Losses}
	if last := lastSchemasLeader(c.Files, saved.ID); last != nil {
		saved.Copy = last.Schemas
		saved.broker = last.Broker
	}
	return saved
}

// lastSchemasLeader finds the broker that uploaded the most recent backup of a schemas topic. It
// returns that broker's backup file, or nil if there is none.
func lastSchemasLeader(files []*File, topic ID) *File {
	leaders := slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return f.Schemas == nil || f.Schemas.Topic != topic })
	if len(leaders) == 0 {
		return nil
	}
	return best(leaders, func(f *File) (time.Time, int64) { return f.Schemas.At, int64(f.Schemas.LeaderEpoch) })
}

// Batches downloads the saved batches of the schemas topic, with retries. It returns nil if no copy
// was saved.
func (s *SavedSchemas) Batches(ctx context.Context, bucket *layout.Bucket) (batches []byte, err error) {
	if s.Copy == nil {
		return nil, nil
	}
	var first error
	for _, folder := range schemasFolders(s.Cluster, s.broker) {
		batches, err = inventory.RetryValue(ctx, func() ([]byte, error) {
			return download(ctx, bucket, s.Copy.segmentIn(folder))
		})
		if !layout.IsLost(err) {
			return batches, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

func download(ctx context.Context, bucket *layout.Bucket, s tiered.Segment) ([]byte, error) {
	opened, _, err := bucket.Open(ctx, s)
	if err != nil {
		return nil, err
	}
	size := opened.Segment.Size
	if size > MaxSchemasBytes {
		return nil, fmt.Errorf("%w: it claims %d bytes", layout.ErrCorrupt, size)
	}
	records, err := opened.Records(ctx, 0, size)
	if err != nil {
		return nil, err
	}
	defer records.Close()
	batches := make([]byte, size)
	_, err = records.Fill(batches)
	return batches, err
}
