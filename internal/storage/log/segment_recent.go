package log

import (
	"math"

	"gregor/internal/protocol/record"
)

// recent holds the positions of the last appended batches of a segment, so that consumers and
// followers at the log's end need not search the file. It is nil in a segment without appends since
// it was opened.
type recent struct {
	places [recentBatches]place
	next   int // next counts the added batches; places is a ring buffer.
}

// recentBatches is the number of positions kept per segment. It is small, because a node may have
// ten thousand active segments.
const recentBatches = 32

// place locates a batch within its segment. An unused place has size 0.
type place struct {
	first, last int32 // first and last are offsets relative to the segment's base offset.
	position    int32
	size        int32
}

func (p place) end() int64 { return int64(p.position) + int64(p.size) }

// add remembers the file position of an appended batch. base is the segment's base offset.
func (r *recent) add(b record.Batch, size int, position, base int64) {
	r.places[r.next%recentBatches] = place{
		first: int32(b.BaseOffset() - base), last: int32(b.LastOffset() - base), position: int32(position), size: int32(size),
	}
	r.next++
}

// at locates the batch that contains the given offset, which is relative to the segment's base
// offset. It returns false if the batch is not remembered, or ends beyond the given file position.
func (r *recent) at(offset, limit int64) (place, bool) {
	if r == nil {
		return place{}, false
	}
	// Search backwards, because readers usually want one of the newest batches.
	for i := r.next - 1; i >= 0 && i >= r.next-recentBatches; i-- {
		p := r.places[i%recentBatches]
		if offset > int64(p.last) {
			break
		}
		if offset >= int64(p.first) {
			return p, p.end() <= limit
		}
	}
	return place{}, false
}

// before returns the position of the newest remembered batch that meets both conditions:
//   - Its end position in the file is at most the stop argument.
//   - Its last offset, relative to the segment's base offset, is below the limit argument.
func (r *recent) before(stop, limit int64) (place, bool) {
	if r == nil {
		return place{}, false
	}
	for i := r.next - 1; i >= 0 && i >= r.next-recentBatches; i-- {
		if p := r.places[i%recentBatches]; p.end() <= stop && int64(p.last) < limit {
			return p, true
		}
	}
	return place{}, false
}

// positionOf returns the file position just after the last batch that precedes a relative offset.
func (r *recent) positionOf(offset int64) (int64, bool) {
	if p, ok := r.before(math.MaxInt64, offset); ok {
		return p.end(), true
	}
	p, ok := r.at(offset, math.MaxInt64)
	return int64(p.position), ok
}
