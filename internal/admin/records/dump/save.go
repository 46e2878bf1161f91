package dump

import (
	"context"
	"fmt"
	"io"
	"math"
	"time"

	"gregor/internal/admin/records/dump/carry"
	"gregor/internal/admin/records/dump/dumpfile"
	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/write"
	"gregor/internal/base/words"
	"gregor/internal/protocol/record"
)

// scanMemoryBytes limits the batches that are fetched but not yet written.
const scanMemoryBytes = 16 << 20

// Saved says what a dump contains.
type Saved struct {
	Records    int64
	Partitions int32
	Schemas    int
}

// Save writes the selected committed records of a topic, up to its present end, with its settings
// and schemas. After an error, what was written is not a valid dump.
func Save(ctx context.Context, t Topic, selection scan.Selection, out io.Writer) (Saved, error) {
	var done, total int64
	progress := func(offsets int64) {
		done += offsets
		t.Reporter.Progress("Dumping", done, total)
	}
	source, ranges, err := t.committedRanges(ctx, selection, progress)
	if err != nil {
		return Saved{}, t.denied(err, "Read")
	}
	for _, r := range ranges {
		total += r.Len()
	}
	header, err := t.header(ctx, source.Partitions())
	if err != nil {
		return Saved{}, err
	}
	file, err := dumpfile.NewWriter(out, header)
	if err != nil {
		return Saved{}, err
	}
	s := saver{file: file, selection: selection, schemas: carry.NewCollector(ctx, t.Registry, t.Name)}
	err = source.Batches(ctx, ranges, func(r scan.Range, b record.Batch) error { return s.save(ctx, r, b) })
	if err != nil {
		return Saved{}, t.denied(err, "Read")
	}
	if err := s.schemas.Doubt(); err != nil {
		return Saved{}, err
	}
	catalog := s.schemas.Catalog()
	if err := s.schemas.Failure(); err != nil {
		t.warnf("A subject of topic %s cannot be read, so the dump lacks the versions that no record uses: %v", t.Name, err)
	}
	advice := ""
	if t.Registry == nil {
		advice = " Give --registry to save the schemas too."
	}
	t.warnUnresolved(catalog.Unresolved, advice)
	return Saved{file.Records(), header.Partitions, len(catalog.Schemas)}, file.Finish(catalog)
}

// committedRanges returns what a dump reads, and warns if open transactions hide records.
func (t Topic) committedRanges(ctx context.Context, selection scan.Selection, progress func(int64)) (*scan.Topic, []scan.Range, error) {
	source, err := scan.Open(ctx, t.Cluster, t.Name, scan.Options{
		Patience: t.Patience, MemoryBytes: scanMemoryBytes, Progress: progress,
		Waiting: func(err error) { t.warnf("The dump waits, because %v.", err) },
	})
	if err != nil {
		return nil, nil, err
	}
	ranges, err := source.Ranges(ctx, selection)
	if err != nil {
		return nil, nil, err
	}
	var held []int32
	for _, r := range source.HeldBack(ctx, ranges) {
		held = append(held, r.Partition)
	}
	if len(held) > 0 {
		t.warnf("A transaction is open in %s. The dump ends before that transaction, and lacks all records after its start.",
			words.SomeNamed("partition", held, 10))
	}
	return source, ranges, nil
}

func (t Topic) header(ctx context.Context, partitions int) (dumpfile.Header, error) {
	h := dumpfile.Header{Topic: t.Name, CreatedMs: time.Now().UnixMilli(), Partitions: int32(partitions), ReplicationFactor: math.MaxInt16}
	l, err := t.awaitLayout(ctx)
	if err != nil {
		return h, err
	}
	h.ClusterID = l.clusterID
	for _, p := range l.Partitions {
		// A partition that is being moved has more replicas for a while.
		h.ReplicationFactor = min(h.ReplicationFactor, int16(max(len(p.Replicas), 1)))
	}
	h.Settings, h.Defaults, err = t.settings(ctx)
	if err == nil && h.Settings == nil {
		t.warnf("The dump lacks the settings of topic %s, because the user does not have the permission DescribeConfigs.", t.Name)
	}
	return h, err
}

// saver writes the selected records of batches.
type saver struct {
	file      *dumpfile.Writer
	selection scan.Selection
	schemas   *carry.Collector
}

// save decodes every record, also without a registry, so that a dump never has a batch that cannot
// be loaded.
func (s *saver) save(ctx context.Context, within scan.Range, b record.Batch) error {
	var selected int32
	err := s.eachSelected(within, b, func(r record.Record) error {
		selected++
		return s.schemas.See(ctx, &r)
	})
	switch {
	case err != nil || selected == 0:
		return err
	case selected == b.NumRecords():
		return s.file.Batch(within.Partition, b)
	}
	part := write.NewPacker(write.Format{MaxBatchBytes: unlimited}, s.file.Batch)
	err = s.eachSelected(within, b, func(r record.Record) error { return part.Add(within.Partition, b.Codec(), &r) })
	if err != nil {
		return err
	}
	return part.Flush()
}

func (s *saver) eachSelected(within scan.Range, b record.Batch, visit func(record.Record) error) error {
	for r, err := range b.Records() {
		if err != nil {
			return fmt.Errorf("partition %d cannot be read: %w", within.Partition, err)
		}
		if r.Offset < within.From || r.Offset >= within.To || !s.selection.Includes(r.Timestamp) {
			continue
		}
		if err := visit(r); err != nil {
			return err
		}
	}
	return nil
}
