package txn

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Trash follows the partitions of a transaction through the deletion of their topic. A transaction knows only names, and the name may
// have gone to another topic, while its records are in the trash or have come back under another name.
type Trash interface {
	// Trace must not block.
	Trace(m *Markers, p TopicPartition) Trace
	// NoteEnd stores in the metadata how a transaction has ended in partitions of a topic. done is called like that of WriteMarkers.
	NoteEnd(m *Markers, id [16]byte, partitions []int32, done func(error))
}

// Trace has the topics that have had the name of a partition during a transaction and that lack its end, by one state of the metadata.
type Trace struct {
	Present  [16]byte   // the one that has the name now, or zero
	Trashed  [][16]byte // those whose partition has had no leader since a deletion
	Restored []string   // the present names of the others
}

// topicIDTag is a tagged field of ours in a topic of WriteTxnMarkers. Apache Kafka ignores it.
const topicIDTag = 26520

// MarkTopicID says which topic a marker is for. Otherwise a new topic of the same name would take a marker that has waited, or that comes
// from a coordinator with stale metadata, and the topic in the trash would never get it.
func MarkTopicID(t *kmsg.WriteTxnMarkersRequestMarkerTopic, id [16]byte) {
	if id != [16]byte{} {
		t.UnknownTags.Set(topicIDTag, id[:])
	}
}

// MarkedTopicID returns the id of MarkTopicID, or zero.
func MarkedTopicID(t *kmsg.WriteTxnMarkersRequestMarkerTopic) (id [16]byte) {
	t.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == topicIDTag {
			copy(id[:], value)
		}
	})
	return id
}

// traces is what a delivery has done for deleted topics.
type traces struct {
	noted  map[trashedPartition]bool // false while the controller is being asked
	unsent map[[16]byte][]int32
	added  map[TopicPartition]bool
}

type trashedPartition struct {
	id    [16]byte
	index int32
}

func (s *sender) trace(p marker) Trace {
	if s.trash == nil {
		return Trace{}
	}
	return s.trash.Trace(p.of.markers, p.to)
}

// awaitsTrash passes a marker on to the deleted topics of its name, and reports whether it must be routed again later. exists is what an
// earlier look at the metadata has said. The caller must hold mu.
func (s *sender) awaitsTrash(p marker, trace Trace, exists bool) (waits bool) {
	x := p.of
	if len(trace.Trashed)+len(trace.Restored) > 0 && x.traces == nil {
		x.traces = &traces{noted: map[trashedPartition]bool{}, unsent: map[[16]byte][]int32{}, added: map[TopicPartition]bool{}}
	}
	for _, id := range trace.Trashed {
		key := trashedPartition{id, p.to.Partition}
		done, asked := x.traces.noted[key]
		if !asked {
			x.traces.noted[key] = false
			x.traces.unsent[id] = append(x.traces.unsent[id], key.index)
			s.calls = append(s.calls, func() { s.do(func() { s.noteEnds(x, id) }) }) // together with the others that are routed now
		}
		waits = waits || !done
	}
	for _, name := range trace.Restored {
		to := TopicPartition{name, p.to.Partition}
		if _, isDue := x.remaining[to]; !isDue && !x.traces.added[to] {
			x.traces.added[to] = true
			x.remaining[to] = struct{}{}
			s.route(marker{of: x, to: to})
		}
	}
	return waits || !exists && slices.Contains(trace.Restored, p.to.Topic)
}

// noteEnds asks the controller. The caller must hold mu.
func (s *sender) noteEnds(x *markerDelivery, id [16]byte) {
	markers, partitions := x.markers, x.traces.unsent[id]
	if len(partitions) == 0 {
		return
	}
	delete(x.traces.unsent, id)
	s.calls = append(s.calls, func() {
		s.trash.NoteEnd(markers, id, partitions, func(err error) {
			s.do(func() { x.traces.answered(id, partitions, err) })
			if err == nil {
				s.retryNow()
			}
		})
	})
}

func (t *traces) answered(id [16]byte, partitions []int32, err error) {
	for _, index := range partitions {
		if err == nil {
			t.noted[trashedPartition{id, index}] = true
		} else {
			delete(t.noted, trashedPartition{id, index})
		}
	}
}
