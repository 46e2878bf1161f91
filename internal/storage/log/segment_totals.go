package log

import (
	"slices"
	"sync"
)

// sealedTotals are running totals over the sealed segments of one list, so that questions about size and time need not visit them
// all. They are computed on demand, and again for each new list.
type sealedTotals struct {
	of *[]*segment

	summed sync.Once
	bytes  []int64 // bytes[i] is the size of the segments before the i-th

	mu        sync.Mutex // taken before a segment's
	largestMs []int64    // largestMs[i] is the largest timestamp up to and including the i-th segment; as far as searches have come
}

// totalsOf returns the totals of a list that was published.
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
	// With flush.messages=1 a sealed segment grows until the end offset has left it.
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

// olderThan returns how many sealed segments from the first on are known to have only timestamps below ts, and the largest of
// those; -1 if there is none. It stops at a segment that cannot be read, and leaves the error to the caller who needs that segment.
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
