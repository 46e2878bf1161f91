package perf

import (
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"gregor/internal/cli/java"
)

// perfStats counts acknowledged records as kafka-producer-perf-test does. Its methods may be called
// from several goroutines.
type perfStats struct {
	mu       sync.Mutex
	w        io.Writer
	steady   bool // only records after the warm-up are counted here
	silent   bool // if set, periodic reports are not printed
	interval time.Duration

	start     time.Time
	latencies []int32 // a sample of the latencies in ms, for percentiles
	sampling  int64
	count     int64
	bytes     int64
	total     int64 // the sum of all latencies in ms
	max       int64

	window struct {
		start                    time.Time
		count, bytes, total, max int64
	}
}

// maxSamples is how many latencies are kept for the percentiles.
const maxSamples = 500_000

func newPerfStats(w io.Writer, records int64, interval time.Duration, steady bool, now time.Time) *perfStats {
	s := &perfStats{w: w, steady: steady, interval: interval, start: now, sampling: max(1, records/maxSamples)}
	s.latencies = make([]int32, 0, min(records/s.sampling+1, maxSamples))
	s.window.start = now
	return s
}

// record counts one acknowledged record; latencies are in whole milliseconds.
func (s *perfStats) record(latency time.Duration, bytes int, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ms := max(0, latency.Milliseconds())
	if s.count%s.sampling == 0 {
		s.latencies = append(s.latencies, int32(min(ms, math.MaxInt32)))
	}
	s.count++
	s.bytes += int64(bytes)
	s.total += ms
	s.max = max(s.max, ms)
	s.window.count++
	s.window.bytes += int64(bytes)
	s.window.total += ms
	s.window.max = max(s.window.max, ms)
	if now.Sub(s.window.start) >= s.interval {
		s.printWindow(now)
	}
}

func (s *perfStats) silence() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.silent = true
}

const megabyte = 1024 * 1024

func (s *perfStats) printWindow(now time.Time) {
	elapsed := preciseMs(now.Sub(s.window.start))
	if !s.silent {
		if s.steady && s.count == s.window.count {
			fmt.Fprintln(s.w, "In steady state.")
		}
		fmt.Fprintf(s.w, "%d records sent, %s records/sec (%s MB/sec), %s ms avg latency, %s ms max latency.\n", s.window.count,
			java.Fixed(1000*float64(s.window.count)/elapsed, 1), java.Fixed(1000*float64(s.window.bytes)/elapsed/megabyte, 2),
			java.Fixed(float64(s.window.total)/float64(s.window.count), 1), java.Fixed(float64(s.window.max), 1))
	}
	s.window.start = now
	s.window.count, s.window.bytes, s.window.total, s.window.max = 0, 0, 0, 0
}

func (s *perfStats) printTotal(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	elapsed := preciseMs(now.Sub(s.start))
	slices.Sort(s.latencies)
	percentile := func(p float64) int32 {
		if len(s.latencies) == 0 {
			return 0
		}
		return s.latencies[int(p*float64(len(s.latencies)))]
	}
	steady := ""
	if s.steady {
		steady = " steady state"
	}
	fmt.Fprintf(s.w,
		"%d%s records sent, %s records/sec (%s MB/sec), %s ms avg latency, %s ms max latency, %d ms 50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
		s.count, steady, java.Fixed(1000*float64(s.count)/elapsed, 6), java.Fixed(1000*float64(s.bytes)/elapsed/megabyte, 2),
		java.Fixed(float64(s.total)/float64(s.count), 2), java.Fixed(float64(s.max), 2),
		percentile(0.5), percentile(0.95), percentile(0.99), percentile(0.999))
}

// preciseMs returns d in fractional milliseconds. Kafka rounds down, and so divides by zero if a
// test takes less than a millisecond.
func preciseMs(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// throttle limits a sender to rate records per second. A negative rate means no limit, and zero
// blocks after the first record.
type throttle struct {
	rate  float64
	start time.Time
}

// wait returns how long to pause after sending record n, counted from 0.
func (t throttle) wait(n int64, now time.Time) time.Duration {
	switch {
	case t.rate < 0:
		return 0
	case t.rate == 0:
		return math.MaxInt64
	}
	due := t.start.Add(time.Duration(float64(n+1) / t.rate * float64(time.Second)))
	// Skip pauses below 2 ms, because timers are too coarse for them. They accumulate into a later,
	// longer pause.
	if d := due.Sub(now); d >= 2*time.Millisecond {
		return d
	}
	return 0
}
