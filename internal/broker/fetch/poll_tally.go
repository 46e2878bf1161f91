package fetch

import (
	"sync/atomic"

	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
)

// tally counts how many bytes one partition contributes to the min.bytes of a long poll. It follows
// Kafka's rules:
//
//   - All readable bytes from the fetch offset on count, up to the request's limit for the
//     partition.
//   - If the readable bytes extend into a later segment, the poll ends. A response contains records
//     of only one segment, so waiting would not enlarge it.
//   - A partition whose follower is throttled does not count.
type tally struct {
	poll      *poll
	partition *replica.Partition
	options   replica.ReadOptions
	gauge     log.Gauge
	counted   atomic.Int64 // the bytes that this partition has added to poll.available
	// searches counts the outstanding requests to measure the readable bytes by reading a file. The
	// update method adds requests, and a background goroutine serves them.
	searches atomic.Int64
}

// update measures the readable bytes again, and reports whether the poll must end. If measuring
// requires a file read, update leaves it to a goroutine. The caller must not wait for a disk: it
// may be serving a producer, or hold the mutex of a session with partitions on other disks.
func (t *tally) update() (ends bool) {
	bytes, ok := t.partition.Measure(&t.gauge, &t.options, false)
	if ok {
		return t.raise(bytes)
	}
	if t.searches.Add(1) == 1 {
		go t.search()
	}
	return false
}

func (t *tally) search() {
	for waiting := t.searches.Load(); waiting > 0; waiting = t.searches.Add(-waiting) {
		bytes, _ := t.partition.Measure(&t.gauge, &t.options, true)
		if t.raise(bytes) {
			t.poll.end(woken)
		}
	}
}

// raise records that the partition has the given number of readable bytes, and reports whether the
// poll must end. If two calls race, the larger number wins.
func (t *tally) raise(bytes int64) (ends bool) {
	if bytes == log.Plenty {
		return true
	}
	bytes = min(bytes, int64(t.options.MaxBytes))
	for {
		counted := t.counted.Load()
		if bytes <= counted {
			return false
		}
		if t.counted.CompareAndSwap(counted, bytes) {
			return t.poll.available.Add(bytes-counted) >= t.poll.minBytes
		}
	}
}
