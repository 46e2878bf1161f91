package harness

import (
	"strconv"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Delivered is the prefix of the figures that measure latency to a reader, rather than to the
// producer's acknowledgement.
const Delivered = "delivered "

// Quantiles lists the percentiles that a report stores for each latency. They are enough to plot
// the whole distribution.
var Quantiles = []float64{0, 25, 50, 75, 90, 95, 99, 99.5, 99.9, 99.95, 99.99}

// Quantile returns the name under which a report stores a percentile, such as "p99 ms" for 99.
func Quantile(q float64) string { return "p" + strconv.FormatFloat(q, 'g', -1, 64) + " ms" }

// Distribution returns the percentiles of a histogram of nanoseconds. It omits percentiles that
// rest on fewer than ten requests.
func Distribution(kind string, h *hdrhistogram.Histogram) Figures {
	f := Figures{}
	for _, q := range Quantiles {
		if named := q == 50 || q == 99 || q == 99.9; named || float64(h.TotalCount())*(100-q) >= 1000 {
			f[kind+Quantile(q)] = Ms(time.Duration(h.ValueAtQuantile(q)))
		}
	}
	return f
}
