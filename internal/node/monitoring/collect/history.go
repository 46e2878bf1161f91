package collect

import (
	"math"
	"slices"
)

// history has the end offsets of a partition at earlier scrapes, oldest first. It tells when a record arrived without reading it, and
// whatever its timestamp claims.
type history []point

type point struct{ ms, end int64 }

const maxPoints = 32

// with adds a point. When it is full, it drops the one whose neighbours are closest for their age.
func (h history) with(p point) history {
	switch n := len(h); {
	case n > 0 && p.end < h[n-1].end: // the log was truncated
		h = h[:0]
	case n > 1 && p.end == h[n-2].end: // idle: only the first and the last time matter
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

// age estimates for how many seconds the record at an offset has been there. If it is older than the history, that is too little.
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
