package catalog

import (
	"iter"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// View has the segments of one partition at one moment, ordered by first offset. It never changes, is cheap to copy, and may be
// used by many goroutines. The zero value has no segments. Segments may overlap, and none is in the state DeleteFinished.
// Callers must not change the Epochs or the Custom of a segment in place.
type View struct {
	partition   tiered.Partition
	root        *node
	bytes       [tiered.DeleteFinished]int64 // by state
	counts      [tiered.DeleteFinished]int
	deletedEnds []epochEnd // ascending by epoch; never changed in place
	deleted     bool
}

// epochEnd is the offset after the highest record of an epoch that was in a finished segment when its deletion began.
type epochEnd struct {
	epoch int32
	end   int64
}

// Partition returns whose segments these are. It has the name of the first one that was recorded; each segment has its own.
func (v View) Partition() tiered.Partition { return v.partition }

// Same reports whether two views of a partition are certain to have the same content. It takes constant time.
func (v View) Same(other View) bool {
	return v.root == other.root && v.deleted == other.deleted && slices.Equal(v.deletedEnds, other.deletedEnds)
}

// PartitionDeleted reports whether a broker has recorded that the topic was deleted.
func (v View) PartitionDeleted() bool { return v.deleted }

// Len returns the number of segments in all states and of all lineages.
func (v View) Len() int {
	if v.root == nil {
		return 0
	}
	return v.root.count
}

// Total returns the number and the size of the segments in a state, of all lineages. It takes constant time.
func (v View) Total(state tiered.State) (segments int, bytes int64) {
	if state == tiered.DeleteFinished {
		return 0, 0
	}
	return v.counts[state], v.bytes[state]
}

// At returns the segment that has i others before it.
func (v View) At(i int) tiered.Segment { return v.root.at(i).segment(v.partition) }

// Get returns the segment with a first offset and an id.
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

// All yields the segments in all states and of all lineages.
func (v View) All() iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.root.walk(nil, func(e *entry) bool { return yield(e.segment(v.partition)) })
	}
}

// Unfinished yields the segments in the states CopyStarted and DeleteStarted, without visiting all others.
func (v View) Unfinished() iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		allFinished := func(n *node) bool { return n.unfinished == 0 }
		v.root.walk(allFinished, func(e *entry) bool {
			return e.state == tiered.CopyFinished || yield(e.segment(v.partition))
		})
	}
}

// Reaching yields the segments whose last offset is at least offset, in all states and of all lineages.
func (v View) Reaching(offset int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.reaching(offset, func(e *entry) bool { return yield(e.segment(v.partition)) })
	}
}

// Holding yields the segments that have an offset, in all states and of all lineages.
func (v View) Holding(offset int64) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.reaching(offset, func(e *entry) bool { return e.first <= offset && yield(e.segment(v.partition)) })
	}
}

func (v View) reaching(offset int64, visit func(*entry) bool) {
	endsBefore := func(n *node) bool { return n.maxLast < offset }
	v.root.walk(endsBefore, func(e *entry) bool { return e.last < offset || visit(e) })
}

// Find returns a finished segment that has the record of the lineage at an offset. Its records belong to the lineage only below
// [Lineage.ValidEnd]. Among several, it returns the one that is valid furthest, and among those the one that ends first.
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

// FindInEpoch returns a finished segment that has an offset in an epoch, for a caller that has no lineage. Among several, it
// returns the one that ends first, because nothing is known of the records after that offset.
func (v View) FindInEpoch(offset int64, epoch int32) (tiered.Segment, bool) {
	return v.Find(Lineage{Epochs: []logfile.EpochStart{{Epoch: epoch, Start: offset}}, Start: offset, End: offset + 1}, offset)
}

// From yields the finished segments that have a record of the lineage at or above offset. They may overlap and leave gaps, and
// each belongs to the lineage only below [Lineage.ValidEnd].
func (v View) From(l Lineage, offset int64) iter.Seq[tiered.Segment] {
	return v.Skim(l, offset, nil)
}

// CopiedEnd returns the first offset at or above from whose record no finished segment of the lineage has, and the epoch of the
// record before it. If the record at from is missing, it returns from and -1. It passes each run of segments in few steps.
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

// DeletedEnd returns the offset after the highest record of the lineage that was in a finished segment when a broker began to
// delete it, or 0. A gap below it was made on purpose. Records below it may still exist, in other segments or locally.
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

// precedesEpochs reports whether deleted records are older than all that the lineage knows of. A crash of Apache Kafka leaves such a
// log: it shortens the epochs at once, and stores the log start up to a minute later. A log that has lost its epochs looks the same,
// so no finished segment may end below the deleted records.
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
