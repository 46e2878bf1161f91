package catalog

import (
	"iter"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// View is an immutable snapshot of one partition's remote segments, ordered by first offset. It is
// cheap to copy, and safe for concurrent use. The zero value has no segments. Segments may overlap,
// and none is in the state DeleteFinished. Callers must not modify a segment's Epochs or Custom
// slices.
type View struct {
	partition tiered.Partition
	root      *node
	bytes     [tiered.DeleteFinished]int64 // total size of the segments in each state
	counts    [tiered.DeleteFinished]int
	// deletedEnds records, for each leader epoch in ascending order, how far its records were
	// deleted from the remote store. The slice is never modified in place.
	deletedEnds []epochEnd
	deleted     bool
}

// epochEnd records the offset up to which the uploaded records of one leader epoch were deleted
// from the remote store. The end field is the offset after the highest deleted record.
type epochEnd struct {
	epoch int32
	end   int64
}

// Partition returns the partition that the view describes. A topic may be restored under a new
// name, so its segments may have different topic names. The result has the name from the
// partition's first record in the remote log metadata.
func (v View) Partition() tiered.Partition { return v.partition }

// Same reports whether two views of a partition are certain to have the same content. It takes
// constant time.
func (v View) Same(other View) bool {
	return v.root == other.root && v.deleted == other.deleted && slices.Equal(v.deletedEnds, other.deletedEnds)
}

// PartitionDeleted reports whether a broker has recorded that the topic was deleted.
func (v View) PartitionDeleted() bool { return v.deleted }

// Len returns the number of segments, regardless of their state and leader epochs.
func (v View) Len() int {
	if v.root == nil {
		return 0
	}
	return v.root.count
}

// Total returns the number and the total size of the segments in a state, regardless of their
// leader epochs. It takes constant time.
func (v View) Total(state tiered.State) (segments int, bytes int64) {
	if state == tiered.DeleteFinished {
		return 0, 0
	}
	return v.counts[state], v.bytes[state]
}

// At returns the segment at index i, in the order of first offsets.
func (v View) At(i int) tiered.Segment { return v.root.at(i).segment(v.partition) }

// Get returns the segment with the given first offset and id.
func (v View) Get(first int64, id metadata.UUID) (tiered.Segment, bool) {
	if v.root == nil {
		return tiered.Segment{}, false
	}
	e := v.root.get(&key{first, id})
	if e == nil {
		return tiered.Segment{}, false
	}
	return e.segment(v.partition), true
}

// All yields every segment, regardless of its state and leader epochs.
func (v View) All() iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.root.walk(nil, func(e *entry) bool { return yield(e.segment(v.partition)) })
	}
}

// Unfinished yields the segments whose upload or deletion has started but not finished. It is
// faster than filtering all segments.
func (v View) Unfinished() iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		allFinished := func(n *node) bool { return n.unfinished == 0 }
		v.root.walk(allFinished, func(e *entry) bool {
			return e.state == tiered.CopyFinished || yield(e.segment(v.partition))
		})
	}
}

// Reaching yields the segments whose last offset is at least offset, regardless of their state and
// leader epochs.
func (v View) Reaching(offset int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.reaching(offset, func(e *entry) bool { return yield(e.segment(v.partition)) })
	}
}

// Holding yields the segments that contain the given offset, regardless of their state and leader
// epochs.
func (v View) Holding(offset int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.reaching(offset, func(e *entry) bool { return e.first <= offset && yield(e.segment(v.partition)) })
	}
}

func (v View) reaching(offset int64, visit func(*entry) bool) {
	endsBefore := func(n *node) bool { return n.maxLast < offset }
	v.root.walk(endsBefore, func(e *entry) bool { return e.last < offset || visit(e) })
}

// Find returns a fully uploaded segment that contains the record at offset. The record must belong
// to the leader epoch history l.
//
// After an unclean election, later records of the segment may not belong to l; see
// [Lineage.ValidEnd]. If several segments qualify, Find prefers the one that agrees with l up to
// the highest offset. In a tie, it takes the one that ends first.
func (v View) Find(l Lineage, offset int64) (tiered.Segment, bool) {
	var best *entry
	bestEnd := offset
	v.reaching(offset, func(e *entry) bool {
		if e.first > offset {
			return false
		}
		if e.state != tiered.CopyFinished {
			return true
		}
		end := l.validEndOf(e)
		if end > bestEnd || best != nil && end == bestEnd && e.last < best.last {
			best = e
			bestEnd = end
		}
		return true
	})
	if best == nil {
		return tiered.Segment{}, false
	}
	return best.segment(v.partition), true
}

// FindInEpoch returns a fully uploaded segment that contains the record with the given offset and
// leader epoch. If several segments qualify, it returns the one that ends first, because later
// records may have diverged from the log in an unclean election.
func (v View) FindInEpoch(offset int64, epoch int32) (tiered.Segment, bool) {
	return v.Find(Lineage{Epochs: []logfile.EpochStart{{Epoch: epoch, Start: offset}}, Start: offset, End: offset + 1}, offset)
}

// From yields the fully uploaded segments that hold records at or above offset. Only records that
// belong to the leader epoch history l count. The segments may overlap and leave gaps. A segment
// may end with records that do not belong to l; see [Lineage.ValidEnd].
func (v View) From(l Lineage, offset int64) iter.Seq[tiered.Segment] {
	return v.Skim(l, offset, nil)
}

// CopiedEnd returns the first offset, at or after the given one, that is in no fully uploaded
// segment. It also returns the leader epoch of the preceding record. If the given offset itself is
// not uploaded, it returns (from, -1). It ignores records that do not belong to the leader epoch
// history l.
//
// CopiedEnd skips over adjacent segments without visiting each one.
func (v View) CopiedEnd(l Lineage, from int64) (end int64, lastEpoch int32) {
	end = from
	for s := range v.Skim(l, from, func(tiered.Segment) bool { return true }) {
		if s.First > end {
			break
		}
		end = max(end, l.ValidEnd(s))
	}
	if end == from {
		return from, -1
	}
	return end, l.EpochAt(end - 1)
}

// DeletedEnd returns the offset after the highest record that was deliberately deleted from the
// remote store, or 0. It includes deletions in progress. It ignores records that do not belong to
// the leader epoch history l.
//
// If records below the returned offset are missing, that is intended. Some may still exist, in
// other remote segments or on local disks.
func (v View) DeletedEnd(l Lineage) int64 {
	var highest int64
	for _, deleted := range v.deletedEnds {
		start, end := l.rangeOf(deleted.epoch)
		end = min(end, deleted.end)
		if end > start {
			highest = max(highest, end)
		} else if v.precedesEpochs(deleted, l) {
			highest = max(highest, deleted.end)
		}
	}
	return highest
}

// precedesEpochs reports whether records that were deleted from the remote store lie between the
// log start offset and the log's first known leader epoch. This can happen after a crash of Apache
// Kafka. Kafka drops the epochs of deleted records at once, but saves the new log start offset up
// to a minute later.
//
// A log that has lost its epoch history by accident looks the same. To exclude that case, the
// result is false if a fully uploaded segment still ends within the deleted range.
func (v View) precedesEpochs(deleted epochEnd, l Lineage) bool {
	if len(l.Epochs) == 0 || deleted.epoch > l.Epochs[0].Epoch || deleted.end > l.Epochs[0].Start || deleted.end <= l.Start {
		return false
	}
	precedes := true
	v.reaching(l.Start, func(e *entry) bool {
		precedes = e.state != tiered.CopyFinished || e.last >= deleted.end
		return precedes && e.first < deleted.end
	})
	return precedes
}
