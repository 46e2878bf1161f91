package write

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"gregor/internal/admin/records/scan"
	"gregor/internal/base/words"
	"gregor/internal/protocol/record"
)

// This file finds a batch of old records that is stored twice in spite of the search in doubt.go.
//
// A request that was not answered can reach the broker at any time, even after its repetition. The
// broker refuses the second copy, unless it has forgotten the producer in between. No client can
// prevent that. So once a writer has repeated an old batch, it reads everything in that partition
// that is not one of its acknowledged batches, until its last window is written. If nobody else
// writes, there is nothing to read.

var errStoredTwice = errors.New("the broker has stored a repeated batch twice")

// repetitions is what a writer remembers of the old batches that it has sent more than once.
type repetitions struct {
	isRepeated    bool            // isRepeated is about the batch that is being written.
	offsets       map[int32]int64 // offsets has one offset of each such batch, by sequence number.
	fewestRecords int64           // A gap with fewer offsets has no room for any of these batches.
	searched      int64           // The log has no second copy below the offset searched.
}

// noteAcknowledged must be called for each written batch, before the partition's end moves.
func (d *delivery) noteAcknowledged() {
	if d.isRepeated {
		if d.offsets == nil {
			d.repetitions = repetitions{offsets: map[int32]int64{}, fewestRecords: d.records(), searched: d.end}
		}
		d.isRepeated = false
		d.offsets[d.batch.BaseSequence()] = d.offset
		d.fewestRecords = min(d.fewestRecords, d.records())
		d.searched = min(d.searched, d.end) // Earlier searches have not looked for this batch.
	}
	if d.offset-d.searched < d.fewestRecords {
		d.searched = max(d.searched, d.offset+d.records())
	}
}

func (w *Writer) hasUnsearchedGap() bool {
	for _, p := range w.partitions {
		if p.offsets != nil && p.searched < p.end {
			return true
		}
	}
	return false
}

// findDoubles fails if the log has, or may have, a repeated batch twice.
func (w *Writer) findDoubles(ctx context.Context) error {
	var watched scan.Selection
	for _, p := range w.partitions {
		if p.offsets != nil {
			watched.Partitions = append(watched.Partitions, p.number)
		}
	}
	if watched.Partitions == nil {
		return nil
	}
	var double error
	err := search(ctx, w.cluster, w.topic, w.options.Patience, func(topic *scan.Topic) error {
		ranges, err := topic.Ranges(ctx, watched)
		if err != nil {
			return err
		}
		var gaps []scan.Range
		for _, r := range ranges {
			p := w.partitions[r.Partition]
			// The high watermark of a new leader may still be below an acknowledged batch.
			gap := scan.Range{Partition: r.Partition, From: max(r.From, p.searched), To: max(r.To, p.end)}
			if gap.Len() >= p.fewestRecords {
				gaps = append(gaps, gap)
			}
			p.searched = max(p.searched, gap.To) // If the search fails, the writer is not used again.
		}
		return topic.Batches(ctx, gaps, func(r scan.Range, b record.Batch) error {
			double = cmp.Or(double, w.checkCopy(r.Partition, b))
			return nil
		})
	})
	if double != nil || err == nil {
		return double
	}
	// The cause is not wrapped, so that an interruption does not hide this message.
	return fmt.Errorf("a batch was sent again, and the broker may have stored it twice (%s). The log cannot be searched for the copy: %v",
		w.describeRepeated(), scan.Denied(err, "Read", w.topic))
}

func (w *Writer) checkCopy(partition int32, b record.Batch) error {
	known, isRepeated := w.partitions[partition].offsets[b.BaseSequence()]
	if b.ProducerID() != w.producer.ID || !isRepeated || b.BaseOffset() == known {
		return nil
	}
	return fmt.Errorf("%w, at the offsets %d and %d of partition %d",
		errStoredTwice, min(known, b.BaseOffset()), max(known, b.BaseOffset()), partition)
}

// describeRepeated names the places of the repeated batches.
func (w *Writer) describeRepeated() string {
	var places []string
	for _, number := range slices.Sorted(maps.Keys(w.partitions)) {
		for _, offset := range slices.Sorted(maps.Values(w.partitions[number].offsets)) {
			places = append(places, fmt.Sprintf("offset %d of partition %d", offset, number))
		}
	}
	return "one copy is at " + words.Some(places, 5)
}
