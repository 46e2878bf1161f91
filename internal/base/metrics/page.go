// Package metrics writes the text formats of Prometheus and OpenMetrics.
//
// There is no registry. The components of a node keep atomic counters, and each scrape reads them
// into a new [Page]. [Process] adds the metrics of the process, and package collect adds the
// metrics of a node. The [Catalog] describes each metric, for the page and for the manual.
package metrics

import (
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/base/timing"
)

// Page collects the metrics for the response to one Prometheus scrape.
type Page struct {
	OpenMetrics bool
	// HidesNames leaves out the series whose labels can name topics, groups, users or clients.
	HidesNames bool
	families   []*Family
}

// Family contains all series of one metric name.
type Family struct {
	name string
	// chunks contains the encoded lines, in pieces so that a large family is not copied as it
	// grows.
	chunks [][]byte

	hidesLabelled bool // Only a series without labels, such as a total, is written.
	hidden        int  // the number of series that were left out
}

// Labels are the encoded labels of a series, without braces.
type Labels string

// With adds a label. The value may be any text.
func (l Labels) With(name, value string) Labels {
	if !utf8.ValidString(value) {
		// Quoting keeps distinct invalid values distinct, which replacement characters would not.
		value = strconv.Quote(value)
	}
	if strings.ContainsAny(value, "\\\"\n\x00") {
		value = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\x00", `\\x00`).Replace(value)
	}
	if l != "" {
		return l + "," + Labels(name) + `="` + Labels(value) + `"`
	}
	return Labels(name + `="` + value + `"`)
}

// Label returns a label set that contains a single label.
func Label(name, value string) Labels { return Labels("").With(name, value) }

// Add adds a metric to the page, with its type and its help from the [Catalog]. Each name may be
// added only once. Add panics if the catalog lacks the name, so that no metric is undocumented.
func (p *Page) Add(name string) *Family {
	m := metricsByName()[name]
	if m == nil {
		panic("metrics: " + name + " is not in the catalog")
	}
	f := &Family{name: name, hidesLabelled: p.HidesNames && m.hasNames()}
	if p.OpenMetrics && m.Type == counter {
		name = strings.TrimSuffix(name, "_total")
	}
	f.chunks = [][]byte{fmt.Appendf(nil, "# HELP %s %s\n# TYPE %[1]s %[3]s\n", name, m.Help, m.Type)}
	p.families = append(p.families, f)
	return f
}

// Int adds a series with the given labels and an integer value.
func (f *Family) Int(l Labels, v int64) {
	var digits [24]byte
	f.line("", l, strconv.AppendInt(digits[:0], v, 10))
}

// Unknown returns the value for a measurement that does not exist. It is NaN, so a result that is
// computed from it is unknown too.
func Unknown() float64 { return math.NaN() }

// Float adds a series with the given labels and a floating-point value. It leaves the series out if
// the value is [Unknown].
func (f *Family) Float(l Labels, v float64) {
	if !math.IsNaN(v) {
		f.line("", l, strconv.AppendFloat(nil, v, 'g', -1, 64))
	}
}

// Count is like Int, but leaves the series out if n is negative, which stands for unknown.
func (f *Family) Count(l Labels, n int64) {
	if n >= 0 {
		f.Int(l, n)
	}
}

// Times adds a histogram of durations, in seconds.
func (f *Family) Times(l Labels, c timing.Counts) {
	for i := range timing.Buckets {
		bound := "+Inf"
		if i < timing.Buckets-1 {
			bound = strconv.FormatFloat(timing.Bound(i).Seconds(), 'g', 8, 64)
		}
		f.line("_bucket", l.With("le", bound), fmt.Append(nil, c.UpTo[i]))
	}
	f.line("_sum", l, fmt.Append(nil, c.Sum.Seconds()))
	f.line("_count", l, fmt.Append(nil, c.Total()))
}

func (f *Family) line(suffix string, l Labels, value []byte) {
	if f.hidesLabelled && l != "" {
		f.hidden++
		return
	}
	const maxChunk = 64 << 10
	b := f.chunks[len(f.chunks)-1]
	if need := len(f.name) + len(suffix) + len(l) + len(value) + 4; cap(b)-len(b) < need {
		b = make([]byte, 0, max(need, min(4*cap(b), maxChunk)))
		f.chunks = append(f.chunks, nil)
	}
	b = append(append(b, f.name...), suffix...)
	if l != "" {
		b = append(append(append(b, '{'), l...), '}')
	}
	f.chunks[len(f.chunks)-1] = append(append(append(b, ' '), value...), '\n')
}

// Hidden returns the number of series that HidesNames has left out so far.
func (p *Page) Hidden() (series int) {
	for _, f := range p.families {
		series += f.hidden
	}
	return series
}

// ContentType returns the media type of the page.
func (p *Page) ContentType() string {
	if p.OpenMetrics {
		return "application/openmetrics-text; version=1.0.0; charset=utf-8"
	}
	return "text/plain; version=0.0.4; charset=utf-8"
}

// WriteTo writes all metrics to w in the text format.
func (p *Page) WriteTo(w io.Writer) (int64, error) {
	var all net.Buffers
	for _, f := range p.families {
		all = append(all, f.chunks...)
	}
	if p.OpenMetrics {
		all = append(all, []byte("# EOF\n"))
	}
	return all.WriteTo(w)
}
