package scan

import (
	"bytes"
	"math"
	"slices"

	"gregor/internal/protocol/record"
)

const (
	// firstFetchBytes keeps a short scan cheap. The size grows while the answers fill it.
	firstFetchBytes = 32 << 10
	// firstSpan is the number of offsets in the first fetch of a backward scan.
	firstSpan = 32
)

// cursor is the position of a scan in one partition. It sends no requests.
//
// Records pass from unfetched through batches to records. Both lists are in the order of the scan.
type cursor struct {
	backward  bool
	unread    Range // unread is what the visitor has not seen, whether it is fetched or not.
	unfetched Range
	failure   error // failure is why the partition is skipped, or nil.

	batches    []batch
	batchBytes int
	current    batch // current has only the header of the batch that records are from.
	records    decoded
	nextTimeMs int64 // nextTimeMs is the timestamp of the next record, even if that is forgotten.

	fetchBytes int
	span       int64 // span is how many offsets the next backward fetch goes back.
	stable     int64 // stable is the last stable offset in the latest answer.
	// mustBeFirst is set if the partition has got nothing beside other partitions. Only the first
	// partition of a request is sure to get a large batch (KIP-74), or a batch of a remote segment.
	mustBeFirst bool
}

func newCursor(r Range, backward bool, maxFetchBytes int) *cursor {
	return &cursor{
		backward: backward, unread: r, unfetched: r,
		fetchBytes: min(firstFetchBytes, maxFetchBytes), span: firstSpan, stable: math.MaxInt64,
	}
}

func (c *cursor) heldBytes() int { return c.batchBytes + c.records.heldBytes() }

func (c *cursor) fetchOffset() int64 {
	if c.backward {
		return max(c.unfetched.From, c.unfetched.To-c.span)
	}
	return c.unfetched.From
}

// hasRoom reports whether the partition should be added to a fetch that another partition needs.
func (c *cursor) hasRoom() bool {
	isLow := c.batchBytes == 0 || !c.backward && c.batchBytes < c.fetchBytes
	return isLow && c.unfetched.Len() > 0 && !c.mustBeFirst && c.failure == nil
}

// accept takes the batches of a fetch at fetchOffset. An empty list means that no batch follows
// that offset, as far as the fetch could see.
func (c *cursor) accept(batches []batch, maxFetchBytes int) {
	covered := Range{From: c.fetchOffset(), To: c.unfetched.To}
	if len(batches) > 0 {
		covered.From = min(covered.From, batches[0].BaseOffset())
		covered.To = min(covered.To, batches[len(batches)-1].NextOffset())
	} else if covered.From < c.stable {
		covered.To = min(covered.To, c.stable)
	}
	batches = slices.DeleteFunc(batches, func(b batch) bool { return b.BaseOffset() >= covered.To })
	size := 0
	for _, b := range batches {
		size += len(b.Batch)
	}
	if size >= c.fetchBytes/4 {
		c.fetchBytes = min(4*max(c.fetchBytes, size), maxFetchBytes)
	}
	c.mustBeFirst = size > maxFetchBytes
	switch {
	case !c.backward:
		c.unfetched.From = covered.To
	case covered.To < c.unfetched.To:
		// The answer lacks the newest batches, which are needed first. The span shrinks each time,
		// and an answer for a span of 1 always reaches the end.
		c.span = c.unfetched.To - covered.To
		if c.span > 4*covered.Len() {
			c.span /= 2
		}
		return
	default:
		c.unfetched.To = max(covered.From, c.unfetched.From)
		c.growSpan(size)
		slices.Reverse(batches)
	}
	c.batches = append(c.batches, batches...)
	c.batchBytes += size
}

// growSpan aims at an answer of three quarters of fetchBytes, given the size of the last answer. In
// a gap the span grows eightfold with each fetch.
func (c *cursor) growSpan(size int) {
	factor := min(8, 0.75*float64(c.fetchBytes)/float64(size+1))
	c.span = max(1, int64(min(float64(c.span)*factor, 1<<60)))
}

func (c *cursor) takeBatch() batch {
	b := c.batches[0]
	c.batches[0] = batch{}
	c.batches = c.batches[1:]
	c.batchBytes -= len(b.Batch)
	return b
}

// decode makes the unread records of a batch the next ones.
func (c *cursor) decode(b batch, o *Options) error {
	header := append(c.current.Batch[:0], b.Batch[:record.HeaderSize]...)
	c.current = b
	c.current.Batch = header
	err := c.records.read(b.Batch, c.unread, o)
	if c.backward {
		slices.Reverse(c.records.left)
	}
	return err
}

// after returns the part of the unread range that the scan reaches after the offsets first to last.
func (c *cursor) after(first, last int64) Range {
	rest := c.unread
	if c.backward {
		rest.To = max(rest.From, min(rest.To, first))
	} else {
		rest.From = min(rest.To, max(rest.From, last+1))
	}
	return rest
}

// shrink forgets all but the first maxBytes of the records. The others will be fetched again.
func (c *cursor) shrink(maxBytes int) {
	c.batches = nil
	c.batchBytes = 0
	c.mustBeFirst = true
	c.records = c.records.first(maxBytes)
	c.unfetched = c.unread
	if kept := c.records.left; len(kept) > 0 {
		last := kept[len(kept)-1].Offset
		c.unfetched = c.after(last, last)
	}
}

// ownCopy detaches the answer for one partition from its response. Otherwise a partition whose turn
// comes late would keep the whole response in memory.
func ownCopy(batches []byte, responseBytes int) []byte {
	if 2*len(batches) > responseBytes {
		return batches
	}
	return bytes.Clone(batches)
}
