package harness

import (
	"math"
	"slices"
	"time"
)

// The speed of a shared machine changes by 15 % within seconds. Two short runs, one right after the
// other, see almost the same machine.

// pairsPerStart is the number of pairs after which both servers are replaced, so that the luck of
// one process does not decide: the medians of two equal servers have differed by 4 %.
const pairsPerStart = 10

// paired returns the options for a case that is Paired.
func (o Options) paired() *Options {
	o.Rounds, o.Time, o.Warmup, o.Touch, o.Out = 100*o.Rounds, 80*time.Millisecond, 20*time.Millisecond, 0, nil
	return &o
}

// medianRange returns the range in which the true median lies with a probability of 95 %.
func medianRange(values []float64) (least, most float64) {
	sorted, n := slices.Sorted(slices.Values(values)), float64(len(values))
	i := max(int(n/2-0.98*math.Sqrt(n))-1, 0)
	return sorted[i], sorted[len(sorted)-1-i]
}
