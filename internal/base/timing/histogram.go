// Package timing counts durations without locks and allocations.
package timing

import (
	"math/bits"
	"sync/atomic"
	"time"
)

// Buckets is the number of buckets of a Histogram. Their upper bounds double from 16 µs to 34 s,
// and the last bucket is unbounded.
const Buckets = 23

const first = 16 * time.Microsecond

// Bound returns the inclusive upper bound of a bucket.
func Bound(bucket int) time.Duration { return first << bucket }

// Histogram counts durations in exponential buckets. It is safe for concurrent use, and its zero
// value is empty.
type Histogram struct {
	counts [Buckets]atomic.Int64
	sum    atomic.Int64
}

// Add records one duration in the histogram.
func (h *Histogram) Add(d time.Duration) {
	h.counts[min(bits.Len64(uint64(max(d-1, 0)/first)), Buckets-1)].Add(1)
	h.sum.Add(int64(d))
}

// Counts is a snapshot of one or more histograms.
type Counts struct {
	// UpTo is cumulative: UpTo[i] counts the durations in bucket i and all earlier buckets.
	UpTo [Buckets]int64
	Sum  time.Duration
}

// Total returns the number of recorded durations.
func (c Counts) Total() int64 { return c.UpTo[Buckets-1] }

// Read returns a snapshot of the sum of the given histograms.
func Read(all ...*Histogram) (c Counts) {
	for _, h := range all {
		n := int64(0)
		for i := range h.counts {
			n += h.counts[i].Load()
			c.UpTo[i] += n
		}
		c.Sum += time.Duration(h.sum.Load())
	}
	return c
}
