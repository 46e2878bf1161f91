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
	// DefaultSchemasTopic is the default of schema.registry.topic. Older brokers do not name the topic in their objects.
	DefaultSchemasTopic = "_schemas"
	// MaxSchemasBytes limits a copy of the schemas, which its writer and its reader hold in memory.
	MaxSchemasBytes = 512 << 20
)

// SchemasLog is the topic of the schema registry, as its leader saw it. Equal values stand for the same schemas.
type SchemasLog struct {
	Topic       ID    `json:"topic"`
	LeaderEpoch int32 `json:"leader_epoch"`
	End         int64 `json:"end"` // the high watermark
}

// SchemasCopy names a copy of all batches of that topic.
type SchemasCopy struct {
	SchemasLog
	Segment ID        `json:"segment"`
	At      time.Time `json:"at"` // when the copy was last seen to be complete
}

// schemasFolders returns what the keys of a broker's copies begin with, between the prefix and a '-'. Each copy is in both folders.
// Release 0.3.0 reads only the first, but after a rollback it also deletes all earlier copies there.
func schemasFolders(cluster metadata.UUID, broker int32) []string {
	c := owner.Cluster{MetadataTopic: cluster}
	return []string{c.Key("", fmt.Sprint("schemas-", broker)), c.Key("", fmt.Sprint("kept-schemas-", broker))}
}

// segmentIn returns the copy as a segment, so that it has the checksums, the compression and the encryption of all other records. The
// folder takes the place of the topic's name. That puts it among gregor's own objects, where no listing takes it for part of a topic.
func (c *SchemasCopy) segmentIn(folder string) tiered.Segment {
	return tiered.Segment{
		Partition: tiered.Partition{Topic: folder, TopicID: metadata.UUID(c.Topic)},
		ID:        metadata.UUID(c.Segment),
		Last:      c.End - 1,
	}
}

// SavedSchemas is the topic of the schema registry of one cluster.
type SavedSchemas struct {
	Topic
	Cluster metadata.UUID // its Cluster.MetadataTopic
	Copy    *SchemasCopy  // nil if no leader has made one
	Losses  []*Loss       // of its cluster

	broker int32 // that has made it
}

// schemas returns nil if the cluster had no such topic, or one with tiered storage, which is restored like any other.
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

// lastSchemasLeader returns the file that names the last copy of a topic, or nil.
func lastSchemasLeader(files []*File, topic ID) *File {
	leaders := slices.DeleteFunc(slices.Clone(files), func(f *File) bool { return f.Schemas == nil || f.Schemas.Topic != topic })
	if len(leaders) == 0 {
		return nil
	}
	return best(leaders, func(f *File) (time.Time, int64) { return f.Schemas.At, int64(f.Schemas.LeaderEpoch) })
}

// Batches downloads the copy, if there is one. It repeats a request that fails.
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
