package catalog

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"gregor/internal/metadata"
	"gregor/internal/tiered"
)

// trimTopic is the topic name in trim records. The colon makes it invalid for a real topic.
const trimTopic = "gregor:trimmed"

// EncodeTrim encodes a record which announces that the catalog records below an offset are
// obsolete. Readers use it to distinguish a trimmed topic from a topic that has lost records. The
// record has no effect on segments. p must come from [TokenPartition].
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
// A reader that starts at [Needs.First] arrives at the same segments in the same states: the
// records of a segment depend only on each other, all records of existing segments are kept, and
// updates of segments whose addition was trimmed are ignored. The reader also learns how far each
// log was deleted. It misses only deletions in earlier epochs and deleted topics without segments,
// and both omissions can only make it delete less.
//
// The last deletions of a log without segments can be appended again, so an idle topic does not
// block trimming. The records of an existing segment must not be repeated: a repetition that
// arrived after the segment's deletion would revive the segment, and Apache Kafka chooses among
// overlapping segments by record order.
type Needs struct {
	state      State
	partitions map[tiered.Partition]*partitionNeeds
}

// partitionNeeds tracks the catalog offsets of the records that must be kept for one tiered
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

// never marks a catalog offset as absent. It is the largest offset, so min ignores it.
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
		// This late duplicate is ignored only because of the segment's earlier records. If those
		// records were trimmed, the duplicate would revive the segment.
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

// isReplaced reports whether other finished segments contain all records of s, which must be in the
// state.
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

// First returns the offset of the first batch that must be kept, or math.MaxInt64. Before trimming
// up to this offset or a lower batch, the caller must append the records from [Needs.Repeats].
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

// Repeats returns the records that must be appended before the topic is trimmed below an offset.
// For each log without segments, they add and delete its last deleted segments again, which
// preserves how far the log was deleted. The records of one log must be appended in one batch, so
// that no reader sees these segments as existing.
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
