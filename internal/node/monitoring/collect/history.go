package collect

import (
	"math"
	"slices"
)

// history contains the end offsets of a partition at earlier scrapes, oldest first. It is used to
// estimate when a record arrived, without reading the record or trusting its timestamp.
type history []point

type point struct{ ms, end int64 }

const maxPoints = 32

// with returns the history with the sample p appended. If the history is full, it drops the sample
// whose two neighbors are closest in time, relative to the sample's age. So the samples become
// sparser as they get older.
func (h history) with(p point) history {
	switch n := len(h); {
	case n > 0 && p.end < h[n-1].end: // the log was truncated
		h = h[:0]
	case n > 1 && p.end == h[n-2].end: // While the partition is idle, keep only the first and the last point.
		h = h[:n-1]
	case n == maxPoints:
		gap := func(i int) float64 { return float64(h[i+1].ms-h[i-1].ms) / float64(p.ms-h[i].ms+1) }
		closest := 1
		for i := 2; i < n-1; i++ {
			if gap(i) < gap(closest) {
				closest = i
			}
		}
		h = slices.Delete(h, closest, closest+1)
	}
	return append(h, p)
}

// age estimates how many seconds ago the record at offset arrived. It underestimates the age of
// records that are older than the history.
func (h history) age(offset int64) float64 {
	i := slices.IndexFunc(h, func(p point) bool { return p.end > offset })
	if i < 0 {
		return 0
	}
	ms := float64(h[len(h)-1].ms - h[i].ms)
	if i > 0 {
		ms += float64(h[i].ms-h[i-1].ms) * float64(h[i].end-offset-1) / float64(h[i].end-h[i-1].end)
	}
	return math.Round(ms) / 1e3
}
