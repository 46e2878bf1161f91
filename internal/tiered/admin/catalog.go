package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/owner"
)

const (
	maxBatchBytes = 64 << 20
	// toolBroker is the broker id in catalog records that a tool writes.
	toolBroker = -1
)

// Catalog is the content of __remote_log_metadata as of the last Sync. It is not safe for
// concurrent use.
type Catalog struct {
	catalog.State
	Cluster owner.Cluster
	// Incomplete is non-nil if records of __remote_log_metadata were lost or cannot be decoded.
	// State may then lack segments that the cluster has uploaded.
	Incomplete error

	client     Client
	partitions []tiered.Partition
	next       []int64 // next offset to read, by partition
	trimmed    []int64 // by partition, the offset below which records were trimmed on purpose
	tokens     map[metadata.UUID]bool
}

// OpenCatalog reads a cluster's __remote_log_metadata from its start.
func OpenCatalog(ctx context.Context, client Client) (*Catalog, error) {
	who, n, err := client.Identify(ctx)
	if err != nil {
		return nil, err
	}
	c := &Catalog{Cluster: who, client: client, next: make([]int64, n), trimmed: make([]int64, n), tokens: map[metadata.UUID]bool{}}
	for i := range n {
		c.partitions = append(c.partitions, tiered.Partition{Topic: ident.RemoteLogTopic, TopicID: who.MetadataTopic, Index: i})
	}
	starts, err := client.Offsets(ctx, c.partitions, request.Earliest, RetryTimeout)
	if err != nil {
		return nil, err
	}
	for _, p := range c.partitions {
		c.next[p.Index] = starts[p]
	}
	err = c.Sync(ctx)
	for _, p := range c.partitions {
		if starts[p] > c.trimmed[p.Index] {
			c.Incomplete = fmt.Errorf("the records of %s below offset %d were deleted", p, starts[p])
		}
	}
	return c, err
}

// Sync reads all records that were committed before the call.
func (c *Catalog) Sync(ctx context.Context) error {
	ends, err := c.client.Offsets(ctx, c.partitions, request.Latest, RetryTimeout)
	if err != nil {
		return err
	}
	for _, p := range c.partitions {
		err := c.client.read(ctx, p, &c.next[p.Index], ends[p], func(batch record.Batch) { c.applyBatch(p, batch) })
		if err != nil {
			return err
		}
	}
	return nil
}

// applyBatch applies the unread records of a batch. It skips an unusable record, as a broker does,
// and stores the error in c.Incomplete.
func (c *Catalog) applyBatch(p tiered.Partition, batch record.Batch) {
	if batch.IsControl() {
		return
	}
	for r, err := range batch.RecordsWithin(maxBatchBytes) {
		if err == nil && r.Offset < c.next[p.Index] {
			continue
		}
		if err == nil {
			err = c.applyRecord(p, r.Value)
		}
		if err != nil {
			c.Incomplete = fmt.Errorf("%s has a record that cannot be used in the batch at offset %d: %w", p, batch.BaseOffset(), err)
		}
	}
}

func (c *Catalog) applyRecord(p tiered.Partition, value []byte) error {
	r, err := catalog.Decode(value)
	if err != nil {
		return err
	}
	if home := c.homeOf(r.Segment.Partition); home != p {
		return fmt.Errorf("it belongs in %s", home)
	}
	c.trimmed[p.Index] = max(c.trimmed[p.Index], r.TrimmedBelow())
	if r.IsToken() {
		c.tokens[r.Segment.ID] = true
	}
	err = c.Apply(r)
	if errors.Is(err, catalog.ErrIgnored) {
		return nil
	}
	return err
}

func (c *Catalog) homeOf(p tiered.Partition) tiered.Partition {
	return c.partitions[catalog.PartitionFor(p, int32(len(c.partitions)))]
}

// Record writes a new state for the segments to __remote_log_metadata. It returns once the change
// is committed and visible in c. Two states are allowed:
//   - CopyFinished, which also adds the segments if they are unknown.
//   - DeleteStarted, which makes the brokers delete the segments' objects.
//
// A retry may append a batch twice. This is harmless, because one batch both adds and finishes a
// segment, and the catalog ignores the addition of a finished segment.
func (c *Catalog) Record(ctx context.Context, segments []tiered.Segment, state tiered.State) error {
	byHome := map[int32][]tiered.Segment{}
	for _, s := range segments {
		known, isKnown := c.View(s.Partition).Get(s.First, s.ID)
		if !isKnown || known.State < state {
			s.State = state
			home := c.homeOf(s.Partition).Index
			byHome[home] = append(byHome[home], s)
		}
	}
	for _, home := range slices.Sorted(maps.Keys(byHome)) {
		err := c.write(ctx, c.partitions[home], byHome[home])
		if err != nil {
			return fmt.Errorf("cannot write to %s: %w", c.partitions[home], err)
		}
	}
	return c.Sync(ctx)
}

func (c *Catalog) write(ctx context.Context, p tiered.Partition, segments []tiered.Segment) error {
	builder := record.NewBuilder(record.BuilderOptions{})
	for i, s := range segments {
		err := appendRecords(builder, s)
		if err != nil {
			return err
		}
		if builder.Len() < batchBytes && i < len(segments)-1 {
			continue
		}
		_, err = c.client.produce(ctx, p, builder.Build())
		if err != nil {
			return err
		}
		builder.Reset(record.BuilderOptions{})
	}
	return nil
}

func appendRecords(builder *record.Builder, s tiered.Segment) error {
	s.Broker = toolBroker
	s.EventMs = time.Now().UnixMilli()
	if s.State == tiered.CopyFinished {
		added, err := catalog.EncodeAdd(s)
		if err != nil {
			return err
		}
		builder.Append(s.EventMs, nil, added)
	}
	updated, err := catalog.EncodeUpdate(s)
	if err != nil {
		return err
	}
	builder.Append(s.EventMs, nil, updated)
	return nil
}
