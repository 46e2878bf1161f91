package collect

import (
	"strconv"
	"time"

	"gregor/internal/base/metrics"
	"gregor/internal/base/timing"
)

// recent turns counters into the rates and averages that Kafka reports as gauges. It compares the
// current values with a scrape of 30 to 60 seconds ago, or with the previous scrape if scrapes are
// less frequent.
type recent struct{ base, next, now sample }

// The keys of the counters that are not 0 when the collector is created.
const (
	cpuSeconds      = "cpu"
	metadataRecords = "metadata"
)

type sample struct {
	at     time.Time
	values map[string]float64
}

func (r *recent) begin(now time.Time) {
	r.now = sample{now, map[string]float64{}}
	if r.next.values == nil {
		r.base, r.next = r.now, r.now
	} else if now.Sub(r.next.at) >= 30*time.Second {
		r.base, r.next = r.next, r.now
	}
}

// growth records the value of a counter, and returns its increase since the earlier scrape in
// r.base.
func (r *recent) growth(key string, value float64) float64 {
	r.now.values[key] = value
	return max(value-r.base.values[key], 0)
}

func (r *recent) rate(key string, value float64) float64 {
	return r.growth(key, value) / max(r.now.at.Sub(r.base.at).Seconds(), 0.001)
}

func (r *recent) times(key string, c timing.Counts) timing.Counts {
	for i, n := range c.UpTo {
		c.UpTo[i] = int64(r.growth(key+strconv.Itoa(i), float64(n)))
	}
	c.Sum = time.Duration(r.growth(key, float64(c.Sum)))
	return c
}

// averageMs returns the average of the times in milliseconds, which is unknown if there are none.
func averageMs(c timing.Counts) float64 {
	if c.Total() == 0 {
		return metrics.Unknown()
	}
	return c.Sum.Seconds() * 1e3 / float64(c.Total())
}

// addQuantiles adds the quantiles that Kafka's timers have, in milliseconds, if there are times.
func addQuantiles(f *metrics.Family, l metrics.Labels, c timing.Counts) {
	if c.Total() == 0 {
		return
	}
	for _, q := range []float64{0.5, 0.95, 0.99} {
		f.Float(l.With("quantile", strconv.FormatFloat(q, 'f', 2, 64)), quantileMs(c, q))
	}
}

// quantileMs estimates quantile q of a histogram, in milliseconds. It interpolates linearly within
// the bucket.
func quantileMs(c timing.Counts, q float64) float64 {
	rank, below, from := q*float64(c.Total()), 0.0, 0.0
	for i, n := range c.UpTo {
		to := timing.Bound(i).Seconds() * 1e3
		if n > 0 && float64(n) >= rank {
			return from + (to-from)*(rank-below)/(float64(n)-below)
		}
		below, from = float64(n), to
	}
	return 0
}
