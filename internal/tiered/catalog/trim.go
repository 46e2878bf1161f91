package catalog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
)

// trimTopic is the dummy topic name in the records that announce a trim of __remote_log_metadata.
// No real topic can have this name, because it contains a colon.
const trimTopic = "gregor:trimmed"

// EncodeTrim encodes a record which announces that the records of __remote_log_metadata below an
// offset are obsolete. It lets readers tell deliberate trimming from lost records. The record has
// no effect on segments. p must come from [TokenPartition].
func EncodeTrim(p tiered.Partition, below int64, broker int32, eventMs int64) ([]byte, error) {
	p.Topic = trimTopic
	var id metadata.UUID
	binary.BigEndian.PutUint64(id[:], uint64(below))
	return EncodeToken(p, id, broker, eventMs)
}

// TrimmedBelow returns the offset announced by a record from [EncodeTrim], or 0 for any other
// record.
func (r Record) TrimmedBelow() int64 {
	if r.Kind != UpdateSegment || r.Segment.Partition.Topic != trimTopic {
		return 0
	}
	return int64(binary.BigEndian.Uint64(r.Segment.ID[:]))
}

// Needs computes how far one partition of __remote_log_metadata can be trimmed. The zero value is
// ready for use.
//
// A reader that starts at [Needs.First] finds the same segments, in the same states, as a reader of
// the whole partition. The reasons are:
//
//   - The records about a segment depend only on each other.
//   - All records about existing segments are kept.
//   - An update of a segment is ignored if the record that added the segment was trimmed.
//
// The reader also learns up to which offset each log was deleted. It misses only deletions in
// earlier leader epochs, and deleted topics without segments. So at worst a broker keeps data that
// it could have deleted.
//
// Old records about deleted segments do not block trimming, because they can be appended again; see
// [Needs.Repeats]. Records about existing segments are never appended again, for two reasons:
//
//   - If the segment were deleted just before, the repeated record would revive it.
//   - Apache Kafka chooses among overlapping segments by the order of their records.
type Needs struct {
	state      State
	partitions map[tiered.Partition]*partitionNeeds
}

// partitionNeeds tracks which records of __remote_log_metadata must be kept for one tiered
// partition.
type partitionNeeds struct {
	added           map[metadata.UUID]int64 // offset of the AddSegment record of each existing segment
	newest, highest deletedSegment          // the deleted segments with the latest epoch and the highest offset
	mark            int64                   // offset of the record that marks the topic as deleted
	barrier         int64                   // no record at or above this offset may be trimmed
}

type deletedSegment struct {
	tiered.Segment
	epoch int32
	added int64
}

// never stands for "no such record" in an offset of __remote_log_metadata. It is the largest
// offset, so min ignores it.
const never = math.MaxInt64

func (n *Needs) of(p tiered.Partition) *partitionNeeds {
	if n.partitions == nil {
		n.partitions = map[tiered.Partition]*partitionNeeds{}
	}
	if n.partitions[p] == nil {
		none := deletedSegment{Segment: tiered.Segment{Last: -1}, epoch: math.MinInt32, added: never}
		n.partitions[p] = &partitionNeeds{added: map[metadata.UUID]int64{}, newest: none, highest: none, mark: never, barrier: never}
	}
	return n.partitions[p]
}

// Apply processes the next record. offset is the base offset of the record's batch.
func (n *Needs) Apply(offset int64, r Record) {
	s := r.Segment
	p := n.of(s.Partition.Unnamed())
	before, existed := n.find(s)
	isIgnored := n.state.Apply(r) != nil
	switch {
	case r.Kind == AddSegment && !existed && !isIgnored:
		p.added[s.ID] = offset
	case r.Kind == AddSegment && existed && before.State == tiered.DeleteStarted:
		// This is a duplicate AddSegment for a segment that is being deleted. A reader recognizes
		// the duplicate only if it has seen the original AddSegment. So the original must not be
		// trimmed, or the duplicate would revive the segment.
		p.barrier = min(p.barrier, p.added[s.ID])
	case isIgnored || r.Kind == AddSegment:
	case r.Kind == DeletePartition && r.Deletion == DeletionFinished:
		delete(n.partitions, s.Partition.Unnamed())
	case r.Kind == DeletePartition:
		p.mark = offset
	case s.State == tiered.DeleteFinished:
		delete(p.added, s.ID)
	case s.State == tiered.DeleteStarted && before.State == tiered.CopyFinished && !n.isReplaced(before):
		p.noteDeletion(deletedSegment{epoch: before.Epochs[len(before.Epochs)-1].Epoch, Segment: before, added: p.added[s.ID]})
	}
}

// isReplaced reports whether other fully uploaded segments contain all records of s. The segment s
// must be in n.state.
func (n *Needs) isReplaced(s tiered.Segment) bool {
	e := entryOf(s, s.Partition)
	return n.state.partitions[s.Partition.Unnamed()].isReplaced(&e)
}

func (n *Needs) find(s tiered.Segment) (tiered.Segment, bool) {
	state := n.state.partitions[s.Partition.Unnamed()]
	if state == nil {
		return tiered.Segment{}, false
	}
	e, exists := state.ids.find(state.root, s.ID)
	if !exists {
		return tiered.Segment{}, false
	}
	return e.segment(s.Partition), true
}

func (p *partitionNeeds) noteDeletion(s deletedSegment) {
	if cmp.Or(cmp.Compare(s.epoch, p.newest.epoch), cmp.Compare(s.Last, p.newest.Last)) >= 0 {
		p.newest = s
	}
	if s.Last >= p.highest.Last {
		p.highest = s
	}
}

// First returns the offset of the first batch of __remote_log_metadata that must be kept, or
// math.MaxInt64 if none is needed. The caller may trim up to this batch or an earlier one, but must
// first append the records that [Needs.Repeats] returns.
func (n *Needs) First() int64 {
	first := int64(never)
	for _, p := range n.partitions {
		first = min(first, p.barrier)
		if len(p.added) == 0 {
			continue
		}
		first = min(first, p.mark, p.newest.added, p.highest.added)
		for _, offset := range p.added {
			first = min(first, offset)
		}
	}
	return first
}

// Repeats returns the records that must be appended before __remote_log_metadata is trimmed up to
// the given offset.
//
// A partition may have no remote segments left. Only the records about its deleted segments then
// show up to which offset its log was deleted, and the trim would remove them. So the returned
// records add the last deleted segments again, and delete them again. The records of one partition
// must be appended in one batch, so that no reader sees these segments as existing.
func (n *Needs) Repeats(below int64) map[tiered.Partition][]Record {
	repeats := map[tiered.Partition][]Record{}
	for id, p := range n.partitions {
		if len(p.added) > 0 || p.mark != never || min(p.highest.added, p.newest.added) >= below {
			continue
		}
		last := []tiered.Segment{p.highest.Segment, p.newest.Segment}
		for _, s := range slices.CompactFunc(last, func(a, b tiered.Segment) bool { return a.ID == b.ID }) {
			s.State = tiered.CopyStarted
			repeats[id] = append(repeats[id], Record{Kind: AddSegment, Segment: s})
			for s.State = tiered.CopyFinished; s.State <= tiered.DeleteFinished; s.State++ {
				repeats[id] = append(repeats[id], Record{Kind: UpdateSegment, Segment: s})
			}
		}
	}
	return repeats
}
