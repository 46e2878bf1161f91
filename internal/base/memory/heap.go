package memory

import (
	"fmt"
	"math"
	"runtime/debug"
	"runtime/metrics"

	"gregor/internal/base/health"
)

// HeapFor returns the soft limit of the heap in a container of the given size. The kernel charges
// the container for the program's code, the sockets and the page cache too, which get the rest.
func HeapFor(containerBytes int64) int64 { return containerBytes / 5 * 4 }

// HeapLimit returns the soft memory limit of Go's runtime, and whether there is one.
func HeapLimit() (bytes int64, limited bool) {
	bytes = debug.SetMemoryLimit(-1) // A negative argument changes nothing.
	return bytes, bytes != math.MaxInt64
}

// Buffers shrink in proportion to the heap limit between these two limits. The usual sizes of all
// buffers add up to about 60 % of roomyHeapBytes, but few nodes fill more than some of them.
// Below tinyHeapBytes they would become too small to work with.
const (
	roomyHeapBytes = 2 << 30
	tinyHeapBytes  = 64 << 20
)

// Fit returns the size that a buffer or cache may have under the heap limit. It is never more than
// usualBytes, which must be below 4 GiB.
func Fit[N int | int64](usualBytes N) N {
	heap, _ := HeapLimit()
	return N(int64(usualBytes) * min(max(heap, tinyHeapBytes), roomyHeapBytes) / roomyHeapBytes)
}

// RequestBytes returns the memory for all large requests together, or -1 if there is no heap limit.
func RequestBytes() int64 {
	heap, limited := HeapLimit()
	if !limited {
		return -1
	}
	return max(heap, tinyHeapBytes) / 4
}

// ReportProblems reports a heap that was nearly full even after the last garbage collection.
func ReportProblems(report health.Report) {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	live := int64(sample[0].Value.Uint64())
	if heap, _ := HeapLimit(); live > heap/5*4 {
		report(health.Problem{Kind: health.MemoryLow, Detail: fmt.Sprintf("%d MiB of the heap's %d MiB are in use", live>>20, heap>>20)})
	}
}
