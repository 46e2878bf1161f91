package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
)

// ErrIgnored is wrapped by the error for a record that changes nothing, because it does not fit the
// state of its segment. Such records are normal: requests are repeated, and a former leader may
// still write.
var ErrIgnored = errors.New("record ignored")

// maxDeletedEpochs bounds a partition's record of deleted remote segments, which has one offset per
// leader epoch. The lowest epochs are dropped first. That is safe, because it can only make
// [View.DeletedEnd] report fewer records as deleted.
const maxDeletedEpochs = 64

// State is the set of remote segments that results from applying the records of
// __remote_log_metadata. The zero value is empty. No method is safe for concurrent use, not even
// [State.View].
type State struct {
	partitions map[tiered.Partition]*partitionState // keyed by Partition.Unnamed
	segments   int
}

type partitionState struct {
	View
	// generation implements copy-on-write for the tree of segments. No View shares the nodes of the
	// current generation, so they can be modified in place.
	generation uint64
	ids        idIndex
}

// Len returns the number of segments of all partitions.
func (s *State) Len() int { return s.segments }

// Partitions returns every partition that an applied record has mentioned, in no particular order.
// Some may have no segments left.
func (s *State) Partitions() []tiered.Partition {
	var all []tiered.Partition
	for _, state := range s.partitions {
		all = append(all, state.partition)
	}
	return all
}

// View returns an immutable snapshot of a partition's segments. Its cost is proportional to the
// changes since the previous call.
func (s *State) View(p tiered.Partition) View {
	state := s.partitions[p.Unnamed()]
	if state == nil {
		return View{partition: p}
	}
	if state.root != nil {
		state.root.updateDigest(state.generation)
	}
	state.generation++
	return state.View
}

// Views returns the views of all partitions, in no order.
func (s *State) Views() []View {
	views := make([]View, 0, len(s.partitions))
	for p := range s.partitions {
		views = append(views, s.View(p))
	}
	return views
}

// Apply applies the next record. If it returns an error, nothing has changed.
func (s *State) Apply(r Record) error {
	if err := r.check(); err != nil {
		return err
	}
	p := r.Segment.Partition
	state, known := s.partitions[p.Unnamed()]
	if !known {
		state = &partitionState{View: View{partition: p}}
	}
	before := state.Len()
	var err error
	switch {
	case r.Kind == AddSegment:
		err = state.add(r.Segment)
	case r.Kind == UpdateSegment:
		err = state.update(r.Segment)
	case r.Deletion == DeletionFinished:
		delete(s.partitions, p.Unnamed())
		s.segments -= before
		return nil
	default:
		state.deleted = true
	}
	if err != nil {
		return err
	}
	s.segments += state.Len() - before
	if !known {
		s.keep(state)
	}
	return nil
}

func (s *State) keep(state *partitionState) {
	if s.partitions == nil {
		s.partitions = map[tiered.Partition]*partitionState{}
	}
	s.partitions[state.partition.Unnamed()] = state
}

// mayFollow reports whether an update may move a segment from one state to another. A state may be
// repeated.
func mayFollow(from, to tiered.State) bool {
	switch to {
	case tiered.CopyFinished:
		return from == tiered.CopyStarted || from == tiered.CopyFinished
	case tiered.DeleteStarted:
		return true
	case tiered.DeleteFinished:
		return from == tiered.DeleteStarted
	}
	return false
}

func ignored(s tiered.Segment, reason string) error {
	return fmt.Errorf("%w: segment %s of %q: %s", ErrIgnored, s.ID, s.Partition, reason)
}

// add adds a segment. As in Kafka, the new segment replaces a segment with the same id that is
// still in state CopyStarted.
func (p *partitionState) add(s tiered.Segment) error {
	if s.State != tiered.CopyStarted {
		return ignored(s, "a new segment must begin with the start of its copy")
	}
	old, exists := p.ids.find(p.root, s.ID)
	if exists && old.state != tiered.CopyStarted {
		return ignored(s, "it exists already")
	}
	if exists {
		p.remove(&old)
	}
	e := entryOf(s, p.partition)
	p.insert(&e)
	return nil
}

func (p *partitionState) update(s tiered.Segment) error {
	e, exists := p.ids.find(p.root, s.ID)
	if !exists {
		return ignored(s, "it is not known")
	}
	if !mayFollow(e.state, s.State) {
		return ignored(s, StateName(s.State)+" cannot follow "+StateName(e.state))
	}
	if s.State == tiered.DeleteFinished {
		p.remove(&e)
		return nil
	}
	if e.state == tiered.CopyFinished && s.State == tiered.DeleteStarted && !p.isReplaced(&e) {
		p.noteDeletion(&e)
	}
	p.count(&e, -1)
	e.state = s.State
	e.broker = s.Broker
	e.eventMs = s.EventMs
	e.setCustom(s.Custom)
	p.count(&e, 1)
	p.root = p.root.replaced(&e, p.generation)
	return nil
}

func (p *partitionState) insert(e *entry) {
	p.root = inserted(p.root, e, p.generation)
	p.count(e, 1)
	p.ids.add(e)
}

func (p *partitionState) remove(e *entry) {
	p.root = p.root.without(e, p.generation)
	p.count(e, -1)
	p.ids.remove(e)
}

func (p *partitionState) count(e *entry, sign int) {
	p.counts[e.state] += sign
	p.bytes[e.state] += int64(sign) * int64(e.size)
}

// isReplaced reports whether other uploaded segments contain all records of the segment e. That
// happens if e was lost in the remote store, and the leader has uploaded the records again. The
// leader then deletes e. Unlike other deletions, this one does not mean that the log start offset
// has risen.
func (p *partitionState) isReplaced(e *entry) bool {
	var room [1]logfile.EpochStart
	own := Lineage{Epochs: e.epochs(&room), Start: e.first, End: e.last + 1}
	end := e.first
	p.reaching(e.first, func(other *entry) bool {
		if other.first > end {
			return false
		}
		if other.state == tiered.CopyFinished && other.id != e.id {
			end = max(end, own.validEndOf(other))
		}
		return end <= e.last
	})
	return end > e.last
}

// noteDeletion records in p.deletedEnds that segment e was deleted. For each leader epoch in e, it
// stores the offset at which that epoch's deleted records end.
func (p *partitionState) noteDeletion(e *entry) {
	ends := slices.Clone(p.deletedEnds)
	var room [1]logfile.EpochStart
	epochs := e.epochs(&room)
	for i, epoch := range epochs {
		end := e.last + 1
		if i+1 < len(epochs) {
			end = min(end, epochs[i+1].Start)
		}
		if end <= epoch.Start {
			continue
		}
		ends = raised(ends, epochEnd{epoch.Epoch, end})
	}
	p.deletedEnds = ends
}

// raised updates a sorted list that has one end offset per leader epoch. It inserts the given
// entry, or keeps the higher offset if the list already has that epoch. It may modify the list in
// place.
func raised(ends []epochEnd, next epochEnd) []epochEnd {
	at, found := slices.BinarySearchFunc(ends, next.epoch, func(e epochEnd, epoch int32) int { return cmp.Compare(e.epoch, epoch) })
	if found {
		ends[at].end = max(ends[at].end, next.end)
		return ends
	}
	ends = slices.Insert(ends, at, next)
	return ends[max(len(ends)-maxDeletedEpochs, 0):]
}
