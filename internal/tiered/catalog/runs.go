package catalog

import (
	"iter"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// A partition's remote segments are kept in a tree. A "run" is a sequence of adjacent, fully
// uploaded segments of one leader epoch. Nearly every subtree holds a single run, and can be
// treated as one large segment. So the cost of a traversal depends on the number of epochs, gaps
// and overlaps, and not on the number of segments.

// digest summarizes the remote segments in one subtree. It is computed only when a reader asks for
// a [View], so that the initial load need not update it for every record.
type digest struct {
	first, last  int64 // the offsets that the segments cover; valid only if isRun is true
	maxTimestamp int64
	size         int64
	highestEpoch int32
	hasAborts    bool
	isRun        bool
}

func (e *entry) digest() digest {
	var room [1]logfile.EpochStart
	epochs := e.epochs(&room)
	return digest{
		first:        e.first,
		last:         e.last,
		maxTimestamp: e.maxTimestamp,
		size:         int64(e.size),
		highestEpoch: epochs[len(epochs)-1].Epoch,
		hasAborts:    !e.txnIndexEmpty,
		isRun:        e.state == tiered.CopyFinished && len(epochs) == 1 && epochs[0].Start <= e.first && e.first <= e.last,
	}
}

func (d *digest) extend(next digest) {
	d.isRun = d.isRun && next.isRun && next.first == d.last+1 && next.highestEpoch == d.highestEpoch
	d.last = next.last
	d.maxTimestamp = max(d.maxTimestamp, next.maxTimestamp)
	d.size += next.size
	d.highestEpoch = max(d.highestEpoch, next.highestEpoch)
	d.hasAborts = d.hasAborts || next.hasAborts
}

// updateDigest recomputes the digest, the summary of a subtree's segments, for n and its
// descendants. It visits only the tree nodes that were created in the given copy-on-write
// generation. No reader can see these nodes yet, so they may be modified in place.
func (n *node) updateDigest(generation uint64) digest {
	switch {
	case n.generation != generation:
	case n.children == nil:
		n.digest = n.entries[0].digest()
		for i := 1; i < len(n.entries); i++ {
			n.digest.extend(n.entries[i].digest())
		}
	default:
		n.digest = n.children[0].updateDigest(generation)
		for _, child := range n.children[1:] {
			n.digest.extend(child.updateDigest(generation))
		}
	}
	return n.digest
}

// isRunOf reports whether the summarized segments are adjacent, fully uploaded and of one leader
// epoch, and all their records belong to the log history l.
func (d *digest) isRunOf(l Lineage) bool {
	epoch, end := epochAt(l.Epochs, d.first)
	return d.isRun && epoch >= 0 && epoch == d.highestEpoch && d.first >= l.Start && d.last < min(end, l.End)
}

func (d *digest) segment(p tiered.Partition) tiered.Segment {
	return tiered.Segment{
		Partition:     p,
		First:         d.first,
		Last:          d.last,
		MaxTimestamp:  d.maxTimestamp,
		Size:          d.size,
		Epochs:        []logfile.EpochStart{{Epoch: d.highestEpoch, Start: d.first}},
		TxnIndexEmpty: !d.hasAborts,
		State:         tiered.CopyFinished,
	}
}

// HighestEpoch returns the highest leader epoch of any segment, or -1.
func (v View) HighestEpoch() int32 {
	if v.root == nil {
		return -1
	}
	return v.root.digest.highestEpoch
}

// Skim is like [View.From], but can skip many segments at once. It summarizes adjacent segments as
// one large segment. If passes(summary) returns true, Skim yields the summary instead of those
// segments. A summary has no id, and cannot be read. The callback may be nil.
func (v View) Skim(l Lineage, offset int64, passes func(run tiered.Segment) bool) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		from := max(offset, l.Start)
		more := true
		skip := func(n *node) bool {
			if !more || n.maxLast < from {
				return true
			}
			if passes == nil || n.digest.first < from || !n.digest.isRunOf(l) {
				return false
			}
			run := n.digest.segment(v.partition)
			if !passes(run) {
				return false
			}
			more = yield(run)
			return true
		}
		v.root.walk(skip, func(e *entry) bool {
			if e.first >= l.End {
				return false
			}
			if e.last < from || e.state != tiered.CopyFinished || l.validEndOf(e) <= max(offset, e.first) {
				return true
			}
			return yield(e.segment(v.partition))
		})
	}
}

// OutsideRuns yields every segment that is not in the state CopyFinished, or does not belong to the
// leader epoch history l. It may yield other segments too, so the caller must check each one. It is
// fast because it skips whole subtrees of adjacent, finished segments that belong to l.
func (v View) OutsideRuns(l Lineage) iter.Seq[tiered.Segment] {
	return func(yield func(tiered.Segment) bool) {
		v.root.walk(func(n *node) bool { return n.digest.isRunOf(l) }, func(e *entry) bool { return yield(e.segment(v.partition)) })
	}
}
