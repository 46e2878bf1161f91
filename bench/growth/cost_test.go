package growth

import (
	"fmt"
	"math"
	"runtime"
	"time"
)

// cost is the time and memory that one call takes, measured across the whole process, and the size
// of its response.
type cost struct {
	micros, allocations, bytes float64
	answerBytes                float64
}

// measure runs the function the given number of times, and returns the average cost of a call.
func (b *broker) measure(calls int, call func()) cost {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	received := b.received
	began := cpuTime()
	for range calls {
		call()
	}
	took := cpuTime() - began
	runtime.ReadMemStats(&after)
	n := float64(calls)
	return cost{
		micros:      took.Seconds() * 1e6 / n,
		allocations: float64(after.Mallocs-before.Mallocs) / n,
		bytes:       float64(after.TotalAlloc-before.TotalAlloc) / n,
		answerBytes: float64(b.received-received) / n,
	}
}

// leastCost measures the function three times, for about 4 ms each, and returns the lowest cost.
// The minimum is the best estimate, because garbage collection and other work can only add cost.
func (b *broker) leastCost(call func()) cost {
	began := time.Now()
	call()
	calls := int(min(1+4*time.Millisecond/(1+time.Since(began)), 50))
	least := cost{math.MaxFloat64, math.MaxFloat64, math.MaxFloat64, math.MaxFloat64}
	for range 3 {
		c := b.measure(calls, call)
		least = cost{min(least.micros, c.micros), min(least.allocations, c.allocations), min(least.bytes, c.bytes), c.answerBytes}
	}
	return least
}

// change holds the cost of one request before and after the broker's state has grown tenfold. Its
// methods tolerate a small increase, because tree structures may have become one level deeper.
type change struct{ few, many cost }

func (c change) answersMore() bool { return c.many.answerBytes > 1.5*c.few.answerBytes }

func (c change) allocatesMore() bool {
	return c.many.allocations > 1.5*c.few.allocations+100 || c.many.bytes > 2*c.few.bytes+4096
}

func (c change) costsMore() bool { return c.allocatesMore() || c.many.micros > 2.5*c.few.micros+25 }

func (c change) String() string {
	return fmt.Sprintf("%7.0f %7.0f us  %7.0f %7.0f allocations  %8.1f %8.1f KB",
		c.few.micros, c.many.micros, c.few.allocations, c.many.allocations, c.few.bytes/1024, c.many.bytes/1024)
}
