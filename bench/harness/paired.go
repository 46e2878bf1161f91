package harness

import (
	"math"
	"slices"
	"time"
)

// The speed of a shared machine varies by 15 % within seconds. So a paired benchmark alternates
// short runs of two servers. The two runs of a pair see almost the same conditions.

// pairsPerStart is the number of paired runs after which both servers are restarted. Restarts
// average out random differences between processes: the medians of two identical servers have
// differed by 4 %.
const pairsPerStart = 10

// paired returns a copy of the options with 100 times as many rounds, each very short. It is for
// cases that compare servers round by round.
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
