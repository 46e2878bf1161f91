package catalog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
)

// trimTopic is not a valid name of a topic.
const trimTopic = "gregor:trimmed"

// EncodeTrim returns the record which says that no reader needs the records below an offset, for a partition from [TokenPartition].
// It tells a trimmed topic from one that has lost records. Like a token, it has no effect on the segments.
func EncodeTrim(p tiered.Partition, below int64, broker int32, eventMs int64) ([]byte, error) {
	p.Topic = trimTopic
	var id metadata.UUID
	binary.BigEndian.PutUint64(id[:], uint64(below))
	return EncodeToken(p, id, broker, eventMs)
}

// TrimmedBelow returns the offset of a record from [EncodeTrim], and 0 for any other.
func (r Record) TrimmedBelow() int64 {
	if r.Kind != UpdateSegment || r.Segment.Partition.Topic != trimTopic {
		return 0
	}
	return int64(binary.BigEndian.Uint64(r.Segment.ID[:]))
}

// Needs finds the first record of a partition of the topic that a reader needs. The zero value has seen no record.
//
// A reader that begins there comes to the same segments in the same states. The records of a segment depend only on each other, those
// of an existing one are all kept, and updates whose addition is gone are ignored. It also learns how far each log was deleted.
// It forgets the deletions of earlier epochs, and deleted topics without segments. Both can only make it delete less.
//
// The last deletions of a log without segments can be written again, so an idle topic does not hold the trim up. An existing segment
// cannot: a repetition that came after its deletion would bring it back, and Apache Kafka picks among overlapping segments by their order.
type Needs struct {
	state      State
	partitions map[tiered.Partition]*partitionNeeds
}

// partitionNeeds has the offsets of the records that are needed for one partition.
type partitionNeeds struct {
	added           map[metadata.UUID]int64 // of the segments that exist
	newest, highest deletedSegment          // by epoch, and by offset
	mark            int64                   // of the deletion of the topic
	barrier         int64                   // nothing from here on may go
}

type deletedSegment struct {
	tiered.Segment
	epoch int32
	added int64
}

// never is the offset of a record that does not exist.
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

// Apply takes the next record, and the offset of its batch.
func (n *Needs) Apply(offset int64, r Record) {
	s := r.Segment
	p := n.of(s.Partition.Unnamed())
	before, existed := n.find(s)
	isIgnored := n.state.Apply(r) != nil
	switch {
	case r.Kind == AddSegment && !existed && !isIgnored:
		p.added[s.ID] = offset
	case r.Kind == AddSegment && existed && before.State == tiered.DeleteStarted:
		p.barrier = min(p.barrier, p.added[s.ID]) // without the records before it, this late one would bring the segment back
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

// isReplaced is for a segment that the state has.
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

// First returns the offset of the first batch that is needed, or math.MaxInt64. A reader may also begin at any batch before it.
// The records of [Needs.Repeats] must be appended first.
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

// Repeats returns the records that tell again how far the logs without segments were deleted, as far as that is written below an offset.
// The records of a log must be appended in one batch, so that no reader sees their segment exist.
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
