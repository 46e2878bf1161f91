package scan

import (
	"context"
	"errors"
	"time"

	"gregor/internal/protocol/record"
)

// maxResponseBytes limits one response, so that it arrives in time over a slow link.
const maxResponseBytes = 8 << 20

// scan is one pass over ranges of a topic.
type scan struct {
	*Topic
	cursors       []*cursor
	heldBytes     int           // heldBytes is the sum over the cursors.
	throttled     time.Duration // throttled is how long the scan has waited for quotas.
	shareBytes    int
	maxFetchBytes int // maxFetchBytes limits the answer for one partition.
	// silent has the leaders that the scan has given up, so that it does not wait for a leader
	// again at each of its partitions.
	silent map[int32]error
	early  map[int32]*earlyFetch // early is indexed by leader.
	// isResumed means that the caller handles the failures of the cursors, and tries again later.
	isResumed bool
}

func (t *Topic) newScan(ranges []Range, backward bool) (*scan, error) {
	sharers := 0
	for _, r := range ranges {
		if err := t.checkPartition(r.Partition); err != nil {
			return nil, err
		}
		if r.Len() > 0 {
			sharers++
		}
	}
	s := &scan{Topic: t, shareBytes: t.options.MemoryBytes / max(1, sharers), silent: map[int32]error{}, early: map[int32]*earlyFetch{}}
	s.maxFetchBytes = min(s.shareBytes/3+1, maxResponseBytes/2)
	for _, r := range ranges {
		s.cursors = append(s.cursors, newCursor(r, backward, s.maxFetchBytes))
	}
	return s, nil
}

// rest returns the unread part of each range. Ranges that are read completely are left out.
func (s *scan) rest() (ranges []Range) {
	for _, c := range s.cursors {
		if c.unread.Len() > 0 {
			ranges = append(ranges, c.unread)
		}
	}
	return ranges
}

// pass marks the offsets first to last as read, with all that the scan has reached earlier.
func (s *scan) pass(c *cursor, first, last int64) {
	before := c.unread.Len()
	c.unread = c.after(first, last)
	if s.options.Progress != nil && c.unread.Len() < before {
		s.options.Progress(before - c.unread.Len())
	}
}

// nextBatch returns the next batch of a partition that has records for the visitor. At the end of
// the partition, and if the partition is skipped, the result has no Batch.
func (s *scan) nextBatch(ctx context.Context, c *cursor) (batch, error) {
	for c.failure == nil {
		switch {
		case len(c.batches) > 0:
			b := c.takeBatch()
			s.heldBytes -= len(b.Batch)
			s.readAhead(ctx, c)
			if !b.IsControl() && b.NumRecords() != 0 && (!b.aborted || s.options.Uncommitted) {
				return b, nil
			}
			s.pass(c, b.BaseOffset(), b.LastOffset())
		case c.unfetched.Len() == 0:
			s.pass(c, c.unread.From, c.unread.To)
			return batch{}, nil
		default:
			if err := s.fetch(ctx, c); err != nil {
				return batch{}, err
			}
		}
	}
	return batch{}, nil
}

// Batches calls visit with each batch that has records for a consumer, and with the unread range of
// its partition. The first and the last batch may also have records outside of that range. The
// batches of one partition come in order, and their checksums are verified.
func (t *Topic) Batches(ctx context.Context, ranges []Range, visit func(Range, record.Batch) error) error {
	s, err := t.newScan(ranges, false)
	if err != nil {
		return err
	}
	// The partitions take turns, so that the scan stays ahead of retention in all of them. Each
	// turn empties a cursor, so the memory is limited by one response of each leader, and not by
	// shares.
	s.maxFetchBytes = maxResponseBytes / 2
	for isBusy := true; isBusy; {
		isBusy = false
		for _, c := range s.cursors {
			err := s.drain(ctx, c, func(b record.Batch) error {
				isBusy = true
				return visit(c.unread, b)
			})
			if errors.Is(err, ErrStop) {
				return nil
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// drain visits the fetched batches of a partition, and at least one batch if there is any.
func (s *scan) drain(ctx context.Context, c *cursor, visit func(record.Batch) error) error {
	for {
		b, err := s.nextBatch(ctx, c)
		if err != nil || b.Batch == nil {
			return err
		}
		if err := visit(b.Batch); err != nil {
			return err
		}
		s.pass(c, b.BaseOffset(), b.LastOffset())
		if len(c.batches) == 0 {
			return nil
		}
	}
}
