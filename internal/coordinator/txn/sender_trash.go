package txn

import "slices"

// Trash follows the partitions of a transaction through the deletion of their topic. A transaction knows only names, and the name may
// have gone to another topic, while its records are in the trash or have come back under another name.
type Trash interface {
	// Trace returns the topics that have had the name of a partition during a transaction, and that lack its end: the ids of those in the
	// trash, and the present names of those that were restored. It must not block.
	Trace(m *Markers, p TopicPartition) (trashed [][16]byte, restored []string)
	// NoteEnd stores in the metadata how a transaction has ended in a topic of the trash. done is called like that of WriteMarkers.
	NoteEnd(m *Markers, topic string, id [16]byte, done func(error))
}

// traces is what a delivery has done for deleted topics.
type traces struct {
	noted map[[16]byte]bool // false while the controller is being asked
	added map[TopicPartition]bool
}

// awaitsTrash passes a marker on to the deleted topics of its name, and reports whether it must be routed again later. exists is what an
// earlier look at the metadata has said. The caller must hold mu.
func (s *sender) awaitsTrash(p marker, exists bool) (waits bool) {
	if s.trash == nil {
		return false
	}
	x := p.of
	trashed, restored := s.trash.Trace(x.markers, p.to)
	if len(trashed)+len(restored) > 0 && x.traces == nil {
		x.traces = &traces{noted: map[[16]byte]bool{}, added: map[TopicPartition]bool{}}
	}
	for _, id := range trashed {
		done, asked := x.traces.noted[id]
		if !asked {
			s.noteEnd(x, p.to.Topic, id)
		}
		waits = waits || !done
	}
	for _, name := range restored {
		to := TopicPartition{name, p.to.Partition}
		if _, isDue := x.remaining[to]; !isDue && !x.traces.added[to] {
			x.traces.added[to] = true
			x.remaining[to] = struct{}{}
			s.route(marker{x, to})
		}
	}
	return waits || !exists && slices.Contains(restored, p.to.Topic)
}

// noteEnd asks the controller. The caller must hold mu.
func (s *sender) noteEnd(x *markerDelivery, topic string, id [16]byte) {
	x.traces.noted[id] = false
	markers := x.markers
	s.calls = append(s.calls, func() {
		s.trash.NoteEnd(markers, topic, id, func(err error) {
			if err != nil {
				s.do(func() { delete(x.traces.noted, id) })
				return
			}
			s.do(func() { x.traces.noted[id] = true })
			s.retryNow()
		})
	})
}
