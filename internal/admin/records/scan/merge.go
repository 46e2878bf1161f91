package scan

import (
	"container/heap"
	"context"
	"errors"
	"fmt"

	"gregor/internal/protocol/record"
)

// Record is a record with its place. It is valid only until the visitor returns.
type Record struct {
	record.Record
	Partition int32
	// Batch is the header of the record's batch, without the payload.
	Batch record.Batch
	// Aborted and Undecided occur only with Options.Uncommitted. Undecided means that the record's
	// transaction, or an earlier transaction in the partition, is still open.
	Aborted, Undecided bool
}

// Forward calls visit with the records of the ranges, oldest first, until visit returns an error
// such as [ErrStop]. Also with an error, rest is what a later call must read to continue. It has no
// empty ranges, but it has those of skipped partitions.
func (t *Topic) Forward(ctx context.Context, ranges []Range, visit func(*Record) error) (rest []Range, err error) {
	return t.merge(ctx, ranges, false, visit)
}

// Backward is like [Topic.Forward], but begins with the newest record.
func (t *Topic) Backward(ctx context.Context, ranges []Range, visit func(*Record) error) (rest []Range, err error) {
	return t.merge(ctx, ranges, true, visit)
}

// Last narrows the ranges to the newest n records that match. n must be positive.
func (t *Topic) Last(ctx context.Context, ranges []Range, n int64, matches func(*Record) (bool, error)) ([]Range, error) {
	var narrowed []Range
	places := map[int32]int{}
	_, err := t.Backward(ctx, ranges, func(r *Record) error {
		if ok, err := matches(r); !ok || err != nil {
			return err
		}
		if _, isKnown := places[r.Partition]; !isKnown {
			places[r.Partition] = len(narrowed)
			narrowed = append(narrowed, Range{Partition: r.Partition, To: r.Offset + 1})
		}
		narrowed[places[r.Partition]].From = r.Offset
		n--
		if n == 0 {
			return ErrStop
		}
		return nil
	})
	return narrowed, err
}

func (t *Topic) merge(ctx context.Context, ranges []Range, backward bool, visit func(*Record) error) ([]Range, error) {
	s, err := t.newScan(ranges, backward)
	if err != nil {
		return ranges, err
	}
	err = s.visitInOrder(ctx, visit)
	if errors.Is(err, ErrStop) {
		err = nil
	}
	return s.rest(), err
}

func (s *scan) visitInOrder(ctx context.Context, visit func(*Record) error) error {
	var waiting byTime
	for _, c := range s.cursors {
		if err := s.fill(ctx, c); err != nil {
			return err
		}
		if len(c.records.left) > 0 {
			heap.Push(&waiting, c)
			s.park(c)
		}
	}
	var r Record
	for len(waiting) > 0 {
		c := waiting[0]
		if len(c.records.left) > 0 { // Otherwise park has made the cursor forget its records.
			r = Record{c.records.left[0], c.unread.Partition, c.current.Batch, c.current.aborted, c.current.undecided}
			c.records.left = c.records.left[1:]
			s.pass(c, r.Offset, r.Offset)
			if err := visit(&r); err != nil {
				return err
			}
		}
		if err := s.fill(ctx, c); err != nil {
			return err
		}
		if len(c.records.left) == 0 {
			heap.Pop(&waiting)
			continue
		}
		heap.Fix(&waiting, 0)
		if waiting[0] != c {
			s.park(c)
		}
	}
	return nil
}

// fill gives a cursor its next record, unless the partition is at its end or is skipped.
func (s *scan) fill(ctx context.Context, c *cursor) error {
	for len(c.records.left) == 0 {
		b, err := s.nextBatch(ctx, c)
		s.heldBytes -= c.records.heldBytes()
		if err != nil || b.Batch == nil {
			c.records = decoded{}
			return err
		}
		err = c.decode(b, &s.options)
		s.heldBytes += c.records.heldBytes()
		if err != nil {
			err = s.skip(ctx, fmt.Errorf("cannot read the offsets %d to %d of partition %d: %w",
				b.BaseOffset(), b.LastOffset(), c.unread.Partition, err))
		}
		if err == nil && b.Codec() != record.None {
			err = s.pace(ctx, max(len(b.Batch), c.records.usedBytes()))
		}
		if err != nil {
			return err
		}
		if len(c.records.left) == 0 {
			s.pass(c, b.BaseOffset(), b.LastOffset())
		}
	}
	c.nextTimeMs = c.records.left[0].Timestamp
	return nil
}

// park limits the memory of a cursor that has to wait for its turn.
func (s *scan) park(c *cursor) {
	if s.heldBytes > s.options.MemoryBytes && c.heldBytes() > s.shareBytes {
		s.heldBytes -= c.heldBytes()
		c.shrink(s.shareBytes / 2)
		s.heldBytes += c.heldBytes()
	}
}

// byTime is a heap of cursors, with the cursor of the next record on top.
type byTime []*cursor

func (h byTime) Len() int      { return len(h) }
func (h byTime) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *byTime) Push(c any)   { *h = append(*h, c.(*cursor)) }

func (h byTime) Less(i, j int) bool {
	a, b := h[i], h[j]
	if a.backward {
		a, b = b, a
	}
	return a.nextTimeMs < b.nextTimeMs || a.nextTimeMs == b.nextTimeMs && a.unread.Partition < b.unread.Partition
}

func (h *byTime) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
