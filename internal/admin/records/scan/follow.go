package scan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/request"
)

const (
	// followPause is the time between two looks at a quiet topic. Long polls would show a record a
	// little sooner, but could not merge the records of different leaders by time.
	followPause = 100 * time.Millisecond
	// followPatience limits how long a silent leader holds up the other leaders in one look.
	followPatience = 2 * time.Second
	// lookUpPause is the time between two searches for new partitions, and between two requests to
	// a leader that is silent.
	lookUpPause = 5 * time.Second
)

// Follow calls visit with the records that come after the ranges, also in new partitions, until ctx
// ends or a callback fails. It calls caughtUp before each wait. It outlasts every outage, and tells
// Options.Waiting of each once.
func (t *Topic) Follow(ctx context.Context, s Selection, after []Range, visit func(*Record) error, caughtUp func() error) error {
	f := follower{Topic: t, selection: s, next: map[int32]int64{}, outages: map[int32]*outage{}, lookedUp: time.Now()}
	f.fullPatience = t.options.Patience
	defer func() { t.options.Patience = f.fullPatience }()
	for p := range t.leaders {
		f.next[int32(p)] = unknownOffset
	}
	for _, r := range after {
		f.next[r.Partition] = r.To
	}
	for {
		if err := caughtUp(); err != nil {
			return err
		}
		if !clock.Sleep(ctx, followPause) {
			return ctx.Err()
		}
		err := f.step(ctx, visit)
		if errors.Is(err, ErrStop) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// unknownOffset stands for the next offset of a partition that was skipped before Follow began.
const unknownOffset = -1

type follower struct {
	*Topic
	selection Selection
	next      map[int32]int64 // next has the next offset of each partition.
	outages   map[int32]*outage
	lookedUp  time.Time
	// A step begins with followPatience. It gets more, up to fullPatience, while fetches time out,
	// because the link may be slow.
	fullPatience, extraPatience time.Duration
}

// outage is a time in which a partition cannot be read.
type outage struct {
	since, retryAt        time.Time
	isReported, isSkipped bool
}

func (f *follower) step(ctx context.Context, visit func(*Record) error) error {
	f.options.Patience = min(followPatience+f.extraPatience, f.fullPatience)
	ranges, err := f.newRanges(ctx)
	if err != nil {
		return err
	}
	s, err := f.newScan(ranges, false)
	if err != nil {
		return err
	}
	s.isResumed = true
	if err := s.visitInOrder(ctx, visit); err != nil {
		return err
	}
	return f.advance(ctx, s.cursors)
}

// advance notes how far a step has come in each partition.
func (f *follower) advance(ctx context.Context, cursors []*cursor) error {
	for _, c := range cursors {
		p := c.unread.Partition
		f.next[p] = c.unread.From
		if c.failure == nil {
			delete(f.outages, p)
			continue
		}
		if err := f.noteFailure(ctx, p, c.failure); err != nil {
			return err
		}
		f.outages[p].retryAt = time.Now().Add(max(lookUpPause, f.options.Patience))
		if errors.Is(c.failure, context.DeadlineExceeded) {
			f.extraPatience = 2 * f.options.Patience
		}
	}
	if len(f.outages) == 0 {
		f.extraPatience /= 2
	}
	return nil
}

// newRanges returns the offsets that have been written since the last step.
func (f *follower) newRanges(ctx context.Context) (ranges []Range, err error) {
	partitions, err := f.duePartitions(ctx)
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, followPatience)
	defer cancel()
	ends, failed := f.offsets(limited, partitions, request.Latest, !f.options.Uncommitted)
	for _, p := range partitions {
		switch {
		case failed[p] != nil:
			err = f.noteFailure(ctx, p, failed[p])
		case f.next[p] == unknownOffset:
			err = f.findStart(ctx, p, ends[p])
		case ends[p] < f.next[p]:
			// A leader tells its end only when that end cannot go back by a clean election
			// (KIP-207).
			err = f.skip(ctx,
				fmt.Errorf("partition %d was truncated from offset %d to %d, so some offsets will repeat", p, f.next[p], ends[p]))
			f.next[p] = ends[p]
		default:
			ranges = append(ranges, Range{p, f.next[p], ends[p]})
		}
		if err != nil {
			return nil, err
		}
	}
	return ranges, nil
}

// findStart begins a skipped partition with the records that are newer than the call of Open. The
// end would be too late, because the producers that have waited for the partition write at once.
func (f *follower) findStart(ctx context.Context, partition int32, end int64) error {
	starts, failed := f.offsets(ctx, []int32{partition}, f.opened.UnixMilli(), false)
	switch {
	case failed[partition] != nil:
		return f.noteFailure(ctx, partition, failed[partition])
	case starts[partition] < 0:
		f.next[partition] = end
	default:
		f.next[partition] = min(starts[partition], end)
	}
	return nil
}

func (f *follower) duePartitions(ctx context.Context) ([]int32, error) {
	age := time.Since(f.lookedUp)
	if age >= lookUpPause || len(f.outages) > 0 && age >= lookUpPause/10 {
		if err := f.refreshWith(ctx, followPatience); err != nil {
			return nil, err
		}
		f.lookedUp = time.Now()
	}
	partitions, err := f.selected(f.selection)
	isResting := func(p int32) bool { return f.outages[p] != nil && time.Now().Before(f.outages[p].retryAt) }
	return slices.DeleteFunc(partitions, isResting), err
}

// noteFailure reports an outage when it has lasted longer than a change of the leader does.
func (f *follower) noteFailure(ctx context.Context, partition int32, err error) error {
	o := f.outages[partition]
	if o == nil {
		o = &outage{since: time.Now()}
		f.outages[partition] = o
	}
	if errors.Is(err, context.DeadlineExceeded) {
		o.retryAt = time.Now().Add(lookUpPause)
	}
	switch {
	case o.isSkipped || ctx.Err() != nil:
	case !request.IsTransient(err):
		o.isSkipped = true
		return f.skip(ctx, err)
	case !o.isReported && time.Since(o.since) >= lookUpPause:
		o.isReported = true
		f.options.Waiting(err)
	}
	return ctx.Err()
}
