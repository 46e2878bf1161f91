package log

import (
	"slices"
	"sync"
)

// sealedTotals caches cumulative sizes and largest timestamps for all segments before the active
// one, so that queries by size or time need not visit every segment. It is valid for one version of
// the log's segment list. The values are computed on demand.
type sealedTotals struct {
	of *[]*segment

	summed sync.Once
	bytes  []int64 // bytes[i] is the size of the segments before the i-th

	mu        sync.Mutex // mu guards largestMs. It is taken before segment.mu.
	largestMs []int64    // largestMs[i] is the largest timestamp in the segments 0 to i; filled lazily.
}

// totalsOf returns the cached sizes and timestamps for list, which must be a value loaded from
// Log.segments.
func (l *Log) totalsOf(list *[]*segment) *sealedTotals {
	t := l.totals.Load()
	if t == nil || t.of != list {
		t = &sealedTotals{of: list}
		l.totals.Store(t)
	}
	return t
}

// sealedBytes returns the size of the sealed segments (*published)[from:to].
func (l *Log) sealedBytes(published *[]*segment, from, to int) (n int64) {
	list := *published
	// The cached totals assume that sealed segments do not grow. But with flush.messages, bytes
	// count towards a segment's size only once they are flushed, which can be after the roll. So
	// bypass the cache until the visible log end offset has reached the active segment.
	if from >= to || l.end.Load() < list[len(list)-1].base {
		for i := from; i < to; i++ {
			n += list[i].size.Load()
		}
		return n
	}
	t := l.totalsOf(published)
	t.summed.Do(func() {
		t.bytes = make([]int64, len(list))
		for i, s := range list[:len(list)-1] {
			t.bytes[i+1] = t.bytes[i] + s.size.Load()
		}
	})
	return t.bytes[to] - t.bytes[from]
}

// olderThan counts the sealed segments at the start of the log whose timestamps are all below ts.
// It also returns their largest timestamp, or -1. The count stops at an unreadable segment, whose
// error the caller gets if it reads that segment.
func (t *sealedTotals) olderThan(ts int64) (n int, largestMs int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := *t.of
	for i := len(t.largestMs); i < len(list)-1 && t.largestBefore(i) < ts; i++ {
		own, err := list[i].largestTimestamp()
		if err != nil {
			break
		}
		t.largestMs = append(t.largestMs, max(t.largestBefore(i), own))
	}
	n, _ = slices.BinarySearch(t.largestMs, ts)
	return n, t.largestBefore(n)
}

func (t *sealedTotals) largestBefore(i int) int64 {
	if i == 0 {
		return -1
	}
	return t.largestMs[i-1]
}
