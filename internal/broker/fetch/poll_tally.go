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
	// Measuring the readable bytes sometimes needs a file read, which tally.update leaves to a
	// background goroutine. searches counts the measurements that are waiting for that goroutine.
	searches atomic.Int64
}

// update measures again how many bytes the fetch could read from the partition, and reports whether
// the long poll must end.
//
// update never waits for a disk: if it needs to read a file, it does so in a new goroutine. Its
// caller may be serving a producer, or may hold the mutex of a fetch session that has partitions on
// other disks.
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
