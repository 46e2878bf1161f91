package search

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/base/memory"
	"gregor/internal/registry/serde"
)

const (
	// maxBatchBytes limits the size of a batch after decompression.
	maxBatchBytes = 16 << 20
	// A reader holds bytesPerPartition of each partition, and at most readerBytes. Small fetches
	// keep the work between two pauses short.
	readerBytes       = 16 << 20
	bytesPerPartition = 1 << 20
	// pagePatience is how long a page waits for a partition's leader.
	pagePatience = 4 * time.Second
	// maxDecodeCharge limits the charge for decoding a record. A decoder that takes longer has most
	// likely waited for a schema registry.
	maxDecodeCharge = 250 * time.Millisecond
)

// Source is a topic as one user reads it.
type Source struct {
	Budget         *Budget
	User           string // User is empty in a console without login.
	Cluster        scan.Cluster
	Schemas        *serde.Serde // Schemas is nil without a registry.
	Topic          string
	Partitions     int
	KeyAs, ValueAs string // KeyAs and ValueAs name the decoders.
}

// reader scans and decodes within the budget. The caller must close its decoder.
type reader struct {
	budget   *Budget
	topic    *scan.Topic
	decoder  *codec.Decoder
	turn     *turn // turn is the current turn, during read.
	progress func(offsets int64)
}

// open returns a reader. It uses Keep, Patience, Progress and Skip of the options.
func (s Source) open(ctx context.Context, o scan.Options) (r *reader, err error) {
	r = &reader{budget: s.Budget, progress: o.Progress}
	o.Uncommitted = true
	o.MemoryBytes = min(s.Partitions*bytesPerPartition, memory.Fit(readerBytes))
	o.MaxBatchBytes = maxBatchBytes
	o.Pace = r.paceFetch
	o.Progress = r.advance
	if r.topic, err = scan.Open(ctx, s.Cluster, s.Topic, o); err != nil {
		return nil, err
	}
	// A search that is stopped continues after its last record. That record must still get its
	// schema, or the search could miss a match. The decoder has a timeout of its own.
	r.decoder, err = codec.NewDecoder(context.WithoutCancel(ctx), s.Schemas, s.Topic, s.KeyAs, s.ValueAs)
	return r, err
}

func (r *reader) advance(offsets int64) {
	r.turn.advance()
	if r.progress != nil {
		r.progress(offsets)
	}
}

// paceFetch charges for a fetch, which this broker may have served itself. It charges no more than
// the bytes can cost, because the rest of the time was a wait for a disk or for another broker.
func (r *reader) paceFetch(ctx context.Context, bytes int) error {
	const perFetch, perByte = 3 * time.Millisecond, 20 * time.Nanosecond
	return r.turn.pace(ctx, perFetch+time.Duration(bytes)*perByte)
}

// read is like scan.Topic.Forward or Backward. It takes as many turns as it needs, and holds no
// records between them.
func (r *reader) read(ctx context.Context, ranges []scan.Range, backward bool, visit func(*Decoded) error) (rest []scan.Range, err error) {
	merge := r.topic.Forward
	if backward {
		merge = r.topic.Backward
	}
	var d Decoded
	rest = ranges
	err = r.budget.inTurns(ctx, func(ctx context.Context, t *turn) (err error) {
		r.turn = t
		rest, err = merge(ctx, rest, func(record *scan.Record) error {
			d.Record = record
			d.KeyPart, d.ValuePart = r.decoder.Decode(record.Record)
			t.limitWork(maxDecodeCharge)
			// A visit that ends the scan is charged too, because it may have run a costly filter.
			return cmp.Or(visit(&d), t.pace(ctx, maxCharge))
		})
		d = Decoded{}
		return err
	})
	return rest, err
}

// ErrNoRecord means that a partition has no record at an offset.
var ErrNoRecord = errors.New("there is no record at this offset")

// Record calls visit with one record, or returns an error.
func (s Source) Record(ctx context.Context, partition int32, offset int64, visit func(*Decoded)) error {
	r, err := s.open(ctx, scan.Options{Patience: pagePatience})
	if err != nil {
		return err
	}
	defer r.decoder.Close()
	ranges, err := r.topic.Ranges(ctx, scan.Selection{Partitions: []int32{partition}})
	if err != nil {
		return err
	}
	if offset < ranges[0].From || offset >= ranges[0].To {
		return ErrNoRecord
	}
	found := false
	_, err = r.read(ctx, []scan.Range{{Partition: partition, From: offset, To: offset + 1}}, false, func(d *Decoded) error {
		found = true
		visit(d)
		return scan.ErrStop
	})
	if err == nil && !found {
		return ErrNoRecord
	}
	return err
}
