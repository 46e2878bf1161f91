package scan

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
)

// Range is the offsets of a partition from From up to, but not including, To.
type Range struct {
	Partition int32
	From, To  int64
}

// Len returns the number of offsets. With gaps and markers there are fewer records.
func (r Range) Len() int64 { return max(0, r.To-r.From) }

// Selection chooses records by partition and time. The zero value chooses all records.
type Selection struct {
	Partitions []int32
	From, To   time.Time // From is included, and To is not. A zero time is no limit.
}

// Includes reports whether a timestamp is within the times of the selection.
func (s Selection) Includes(timestampMs int64) bool {
	return (s.From.IsZero() || timestampMs >= s.From.UnixMilli()) && (s.To.IsZero() || timestampMs < s.To.UnixMilli())
}

// Ranges returns a range for each selected partition, in their order. The ranges have all selected
// records that exist now, but also others, so the caller must apply [Selection.Includes].
//
// Selection.To does not shorten the ranges. Producers choose the timestamps, so a selected record
// may follow any number of later ones, and no request finds the last record before a time.
func (t *Topic) Ranges(ctx context.Context, s Selection) ([]Range, error) {
	partitions, err := t.selected(s)
	if err != nil {
		return nil, err
	}
	// The ends come first. Otherwise a partition without a record after s.From would start at an
	// end that is behind the records which arrived between the two requests.
	ends, err := t.awaitOffsets(ctx, partitions, request.Latest, !t.options.Uncommitted)
	if err != nil {
		return nil, err
	}
	first := int64(request.Earliest)
	if !s.From.IsZero() {
		first = max(0, s.From.UnixMilli())
	}
	starts, err := t.awaitOffsets(ctx, slices.Sorted(maps.Keys(ends)), first, false)
	if err != nil {
		return nil, err
	}
	var ranges []Range
	for _, p := range slices.Sorted(maps.Keys(starts)) {
		r := Range{p, starts[p], ends[p]}
		if r.From < 0 || r.From > r.To {
			r.From = r.To
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}

// HeldBack returns the offsets that readers of committed records do not get yet, because a
// transaction is open at the end of one of the ranges. Partitions that do not answer are left out.
func (t *Topic) HeldBack(ctx context.Context, ranges []Range) (held []Range) {
	var partitions []int32
	for _, r := range ranges {
		partitions = append(partitions, r.Partition)
	}
	watermarks, _ := t.offsets(ctx, partitions, request.Latest, false)
	stable, _ := t.offsets(ctx, slices.Sorted(maps.Keys(watermarks)), request.Latest, true)
	for _, r := range ranges {
		end, known := stable[r.Partition]
		if known && end == r.To && watermarks[r.Partition] > end {
			held = append(held, Range{r.Partition, end, watermarks[r.Partition]})
		}
	}
	return held
}

func (t *Topic) selected(s Selection) ([]int32, error) {
	partitions := slices.Compact(slices.Sorted(slices.Values(s.Partitions)))
	for _, p := range partitions {
		if err := t.checkPartition(p); err != nil {
			return nil, err
		}
	}
	if len(partitions) == 0 {
		for p := range t.leaders {
			partitions = append(partitions, int32(p))
		}
	}
	return partitions, nil
}

// awaitOffsets is like offsets, but waits for leaders, and skips the partitions that still fail.
func (t *Topic) awaitOffsets(ctx context.Context, partitions []int32, timestamp int64, committed bool) (map[int32]int64, error) {
	all := map[int32]int64{}
	var failed map[int32]error
	var asked []int32 // asked has the leaders of the last attempt.
	attempt := func() error {
		if len(failed) > 0 {
			if err := t.refresh(ctx); err != nil {
				return err
			}
		}
		asked = slices.Clone(t.leaders)
		var found map[int32]int64
		found, failed = t.offsets(ctx, partitions, timestamp, committed)
		maps.Copy(all, found)
		partitions = slices.Sorted(maps.Keys(failed))
		return errors.Join(slices.Collect(maps.Values(failed))...)
	}
	err := request.Retry(ctx, t.options.Patience, attempt)
	// A silent leader uses up all patience in one attempt, and may have a successor by now.
	if errors.Is(err, context.DeadlineExceeded) && t.refresh(ctx) == nil && !slices.Equal(asked, t.leaders) {
		err = attempt()
	}
	if errors.Is(err, ErrNoTopic) {
		return nil, err
	}
	for _, p := range partitions {
		if err := t.skip(ctx, failed[p]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// offsets asks all leaders at the same time, once. Each partition is in one of the two results. An
// offset of -1 means that the partition has no record at or after the timestamp.
func (t *Topic) offsets(ctx context.Context, partitions []int32, timestamp int64, committed bool) (map[int32]int64, map[int32]error) {
	byLeader := map[int32][]ident.TopicPartition{}
	for _, p := range partitions {
		byLeader[t.leaders[p]] = append(byLeader[t.leaders[p]], ident.TopicPartition{Topic: t.topic.Name, Partition: p})
	}
	found, failed := map[int32]int64{}, map[int32]error{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for leader, led := range byLeader {
		wg.Go(func() {
			req := request.NewListOffsets(timestamp, led...)
			req.IsolationLevel = isolationLevel(committed)
			answers, unanswered := request.ListOffsets(ctx, t.at(leader), req)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range led {
				offset, err := answers.Of(p)
				answer, isAnswered := answers[p]
				if unanswered != nil {
					err = unanswered
				}
				if err == nil || isAnswered && answer.ErrorCode == 0 && timestamp >= 0 {
					found[p.Partition] = offset
				} else {
					failed[p.Partition] = fmt.Errorf("cannot read partition %d: %w", p.Partition, err)
				}
			}
		})
	}
	wg.Wait()
	return found, failed
}

func isolationLevel(committed bool) int8 {
	if committed {
		return 1
	}
	return 0
}
