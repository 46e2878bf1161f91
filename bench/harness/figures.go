package harness

import (
	"fmt"
	"math"
	"slices"
	"time"

	"gregor/bench/load"
)

// Figures holds the measurements of one run, by name.
type Figures map[string]float64

// Names of figures. CPU is processor time in seconds, memory is in MB (1,000,000 bytes), latency in
// milliseconds.
const (
	Requests   = "requests/s"
	Records    = "records/s"
	Commits    = "commits/s"
	MBps       = "MB/s"
	P50        = "p50 ms"
	P99        = "p99 ms"
	P999       = "p99.9 ms"
	CPUperGB   = "server CPU s/GB"
	CPUperM    = "server CPU s/million"
	ClientGB   = "client CPU s/GB"
	ClientM    = "client CPU s/million"
	MachineGB  = "machine CPU s/GB" // includes kernel threads, such as writeback
	MachineM   = "machine CPU s/million"
	RSS        = "RSS MB"
	RSSAnon    = "RSS anon MB"
	RSSFile    = "RSS file MB"
	RSSMost    = "RSS of the largest MB"
	PerConn    = "KB/connection" // resident memory
	Cores      = "server cores"  // processor time divided by the time that has passed
	Millis     = "ms"
	Deliver50  = "delivered p50 ms"
	Deliver99  = "delivered p99 ms"
	Deliver999 = "delivered p99.9 ms"
	ReadMBps   = "read MB/s"
	OfTCP      = "share of a TCP copy"
	SaveShare  = "backup / plain copy"
	LoadShare  = "restore / plain copy"
)

// figure describes how a benchmark metric is displayed.
type figure struct {
	name   string
	format string
	more   bool // higher values are better
}

// known lists the figures in column order. Unlisted figures come last, and lower values of them are
// better.
var known = []figure{
	{Requests, "%.0f", true}, {Records, "%.0f", true}, {MBps, "%.1f", true}, {ReadMBps, "%.1f", true}, {Millis, "%.1f", false},
	{Commits, "%.0f", true}, {OfTCP, "%.2f", true}, {SaveShare, "%.2f", true}, {LoadShare, "%.2f", true}, {Cores, "%.3f", false},
	{P50, "%.3f", false}, {P99, "%.3f", false}, {P999, "%.3f", false},
	{Deliver50, "%.3f", false}, {Deliver99, "%.3f", false}, {Deliver999, "%.3f", false},
	{CPUperGB, "%.3f", false}, {CPUperM, "%.1f", false}, {ClientGB, "%.3f", false}, {ClientM, "%.1f", false},
	{MachineGB, "%.3f", false}, {MachineM, "%.1f", false},
	{RSS, "%.0f", false}, {RSSMost, "%.0f", false}, {RSSAnon, "%.0f", false}, {RSSFile, "%.0f", false},
}

// describe returns the display format of the named metric.
func describe(name string) figure {
	if i := slices.IndexFunc(known, func(f figure) bool { return f.name == name }); i >= 0 {
		return known[i]
	}
	return figure{name, "%.2f", false}
}

// MoreIsBetter reports whether higher values of a figure are better.
func MoreIsBetter(name string) bool { return describe(name).more }

func (f figure) show(v float64) string {
	if math.IsNaN(v) {
		return ""
	}
	return fmt.Sprintf(f.format, v)
}

// Add merges the figures of more into the receiver.
func (f Figures) Add(more Figures) Figures {
	for name, v := range more {
		f[name] = v
	}
	return f
}

// Figures returns the processor time per request and per byte, and the memory.
func (u Usage) Figures(requests, bytes int64) Figures {
	f := Figures{
		RSS: float64(u.RSSAnon+u.RSSFile) / 1e6, RSSAnon: float64(u.RSSAnon) / 1e6,
		RSSFile: float64(u.RSSFile) / 1e6, RSSMost: float64(u.RSSMost) / 1e6,
	}
	if bytes > 0 {
		gb := float64(bytes) / 1e9
		f[CPUperGB], f[ClientGB], f[MachineGB] = u.Server.Seconds()/gb, u.Client.Seconds()/gb, u.Machine.Seconds()/gb
	}
	if requests > 0 {
		m := float64(requests) / 1e6
		f[CPUperM], f[ClientM], f[MachineM] = u.Server.Seconds()/m, u.Client.Seconds()/m, u.Machine.Seconds()/m
	}
	return f
}

// OfLoad returns the rate and the request latency of a load.
func OfLoad(r load.Result) Figures {
	f := Figures{Requests: r.PerSecond(), MBps: float64(r.Bytes) / 1e6 / r.Elapsed.Seconds()}
	if r.Latency != nil && r.Latency.TotalCount() > 0 {
		f.Add(Distribution("", r.Latency))
	}
	return f
}

// Ms is a time in milliseconds.
func Ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Spread is the median, minimum and maximum of some values.
type Spread struct{ Median, Least, Most float64 }

func spread(values []float64) Spread {
	if len(values) == 0 {
		return Spread{math.NaN(), math.NaN(), math.NaN()}
	}
	v := slices.Sorted(slices.Values(values))
	n := len(v)
	return Spread{(v[(n-1)/2] + v[n/2]) / 2, v[0], v[n-1]}
}
