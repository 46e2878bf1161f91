package source

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/replica"
	"gregor/internal/tiered/backup"
)

const readBytes = 1 << 20

func usedSchemaIDs(image *metadata.Image) map[string]int32 {
	used := map[string]int32{}
	for _, id := range image.SchemaIDs() {
		name, _ := id.Skipped()
		used[name] = max(used[name], id.Highest)
	}
	return used
}

// observeSchemas adds the schema registry's topic to the state that is backed up. It does nothing
// if another broker leads the topic, or if the topic uses tiered storage.
func (b Broker) observeSchemas(image *metadata.Image, s *backup.Observation) error {
	topic := image.Topic(s.SchemasTopic)
	leads := topic != nil && len(topic.Partitions) > 0 && topic.Partitions[0].Leader == b.ID
	if !leads || config.IsTiered(image.Config(metadata.TopicConfig, topic.Name)) {
		return nil
	}
	partition, err := b.Replicas.PartitionByID(topic.ID, 0)
	if err != nil {
		return err
	}
	// A new leader refuses ListOffset until its high watermark covers all records committed by
	// earlier leaders (KIP-207). So this backup of the schemas topic contains everything that the
	// previous leader's backup did.
	epoch := topic.Partitions[0].LeaderEpoch
	end, err := partition.ListOffset(request.Latest, replica.ReadUncommitted, epoch)
	if err != nil {
		return err
	}
	l, leads := b.ledLog(topic.ID, 0)
	if !leads {
		return errors.New("this broker no longer leads it")
	}
	s.SchemasLineage = l.Lineage
	s.LedSchemas = backup.SchemasLog{Topic: backup.ID(topic.ID), LeaderEpoch: epoch, End: end.Offset}
	s.ReadSchemas = func(ctx context.Context) ([]byte, error) { return readLog(ctx, partition, epoch, end.Offset) }
	return nil
}

// readLog reads committed batches from the start of a log until it reaches the given end offset.
// The result may extend beyond that offset.
func readLog(ctx context.Context, partition *replica.Partition, epoch int32, end int64) ([]byte, error) {
	start, err := partition.ListOffset(request.Earliest, replica.ReadUncommitted, epoch)
	if err != nil {
		return nil, err
	}
	var all []byte
	for offset := start.Offset; offset < end; {
		batches, next, err := readBatches(ctx, partition, epoch, offset)
		if err != nil {
			return nil, fmt.Errorf("reading offset %d: %w", offset, err)
		}
		if len(all)+len(batches) > backup.MaxSchemasBytes {
			return nil, fmt.Errorf("the topic has more than %d bytes; check that it is compacted", backup.MaxSchemasBytes)
		}
		all = append(all, batches...)
		offset = next
	}
	return all, nil
}

// readBatches returns at least one whole batch, and the offset after the last batch. It verifies
// checksums, so that a damaged batch never replaces its intact copy in the backup.
func readBatches(ctx context.Context, partition *replica.Partition, epoch int32, offset int64) (batches []byte, next int64, err error) {
	result, err := partition.ReadWaiting(ctx, replica.ReadOptions{
		Offset: offset, LastFetchedEpoch: replica.NoEpoch, LeaderEpoch: epoch, MaxBytes: readBytes, AtLeastOne: true,
	})
	if err != nil {
		return nil, 0, err
	}
	defer result.Slice.Close()
	batches, err = result.Slice.Bytes()
	if err != nil {
		return nil, 0, err
	}
	for size := 0; ; {
		batch, _, err := record.Next(batches[size:])
		if err == nil {
			err = batch.CheckCRC()
		}
		if err != nil && size == 0 {
			return nil, 0, err
		}
		if err != nil {
			// Return the valid batches so far. The next call starts here, and fails if this batch
			// is damaged.
			return batches[:size], next, nil
		}
		size += len(batch)
		next = batch.NextOffset()
	}
}
