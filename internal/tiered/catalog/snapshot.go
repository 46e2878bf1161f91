package catalog

import (
	"fmt"
	"iter"

	"gregor/internal/metadata/codec"
	"gregor/internal/tiered"
)

// chunkBytes is the size at which a snapshot chunk is considered full.
const chunkBytes = 64 << 10

// Chunks serializes the view into small chunks for [State.Load]. Each chunk contains the partition,
// its deletion state, and a sequence of segments. A chunk is valid only until the next chunk is
// yielded.
func (v View) Chunks() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		e := &codec.Encoder{}
		p := v.partition
		head := v.beginChunk(e, p)
		for s := range v.All() {
			if len(e.B)-head >= chunkBytes || s.Partition != p {
				if !yield(e.B) {
					return
				}
				p = s.Partition
				head = v.beginChunk(e, p)
			}
			e.UUID(s.ID)
			writeAddition(e, s)
		}
		yield(e.B)
	}
}

// beginChunk resets e, writes a chunk header to it, and returns the header's size. The header
// contains the partition p, whose topic name applies to all segments in the chunk.
func (v View) beginChunk(e *codec.Encoder, p tiered.Partition) int {
	e.B = e.B[:0]
	writePartition(e, p)
	e.Bool(v.deleted)
	codec.Array(e, v.deletedEnds, func(e *codec.Encoder, deleted epochEnd) {
		e.Int32(deleted.epoch)
		e.Int64(deleted.end)
	})
	return len(e.B)
}

// Load adds a chunk from [View.Chunks] to the state. After an error the state must be discarded.
func (s *State) Load(chunk []byte) error {
	d := &codec.Decoder{B: chunk}
	p := readPartition(d)
	state := s.partitions[p.Unnamed()]
	if state == nil {
		state = &partitionState{View: View{partition: p}}
		s.keep(state)
	}
	// Each chunk says how much of the partition has been deleted. Merge that with the values from
	// earlier chunks. They can differ in a snapshot from an older release, if the topic was
	// restored under a new name: the deletions were then saved separately for each name.
	state.deleted = d.Bool() || state.deleted
	ends := codec.ReadArray(d, func(d *codec.Decoder) epochEnd {
		return epochEnd{epoch: d.Int32(), end: d.Int64()}
	})
	for _, known := range state.deletedEnds {
		ends = raised(ends, known)
	}
	state.deletedEnds = ends
	for len(d.B) > 0 {
		segment := tiered.Segment{Partition: p, ID: d.UUID()}
		readAddition(d, &segment)
		if d.Err != nil {
			break
		}
		if err := state.load(segment); err != nil {
			return err
		}
		s.segments++
	}
	return d.End()
}

func (p *partitionState) load(s tiered.Segment) error {
	if err := (Record{Kind: AddSegment, Segment: s}).check(); err != nil {
		return err
	}
	_, exists := p.ids.find(p.root, s.ID)
	if exists || s.State == tiered.DeleteFinished {
		return fmt.Errorf("segment %s of %q is deleted, or is there twice", s.ID, s.Partition)
	}
	e := entryOf(s, p.partition)
	p.insert(&e)
	return nil
}
