package interbroker

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"gregor/internal/coordinator/txn"
	"gregor/internal/logreport"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// deletionMarginMs is how long after the time of a deletion a transaction may seem to begin, and still have written to that topic. Clocks
// differ, and brokers learn of a deletion late. A marker too many does no harm.
const deletionMarginMs = 60_000

// trashTracer implements txn.Trash.
type trashTracer struct {
	tell func(logreport.TrashNews, func(error))

	mu           sync.Mutex // a leaf
	image        *metadata.Image
	byFormerName map[string][]metadata.UUID // each topic under all names with which it was deleted
}

func (t *trashTracer) publish(delta *metadata.Delta, image *metadata.Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for td := range delta.Topics() {
		if td.Created() || td.Deleted() {
			t.index(td.ID(), image)
		}
	}
	for old, now := range delta.Trash() {
		t.index(cmp.Or(old, now).ID, image)
	}
	t.image = image
}

// index replaces the names that a topic has in t.image by those in the next one.
func (t *trashTracer) index(id metadata.UUID, next *metadata.Image) {
	for _, stay := range t.image.StaysOf(id) {
		t.byFormerName[stay.Name] = slices.DeleteFunc(t.byFormerName[stay.Name], func(other metadata.UUID) bool { return other == id })
		if len(t.byFormerName[stay.Name]) == 0 {
			delete(t.byFormerName, stay.Name)
		}
	}
	for _, stay := range next.StaysOf(id) {
		if !slices.Contains(t.byFormerName[stay.Name], id) {
			t.byFormerName[stay.Name] = append(t.byFormerName[stay.Name], id)
		}
	}
}

// Trace implements txn.Trash.
func (t *trashTracer) Trace(m *txn.Markers, p txn.TopicPartition) (trace txn.Trace) {
	mayHaveWritten := func(stay metadata.TrashStay) bool {
		return stay.Name == p.Topic && m.StartMs <= stay.DeletedMs+deletionMarginMs
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if topic := t.image.Topic(p.Topic); topic != nil {
		trace.Present = topic.ID
	}
	for _, id := range t.byFormerName[p.Topic] {
		mp := t.image.KeptPartition(id, p.Partition)
		if mp == nil || !slices.ContainsFunc(t.image.StaysOf(id), mayHaveWritten) {
			continue
		}
		_, hasEnd := mp.Comeback.TxnEnd(m.Producer.ID)
		topic := t.image.TopicByID(id)
		switch {
		case hasEnd:
		case topic == nil || mp.IsComingBack():
			trace.Trashed = append(trace.Trashed, id)
		default:
			trace.Restored = append(trace.Restored, topic.Name)
		}
	}
	return trace
}

// NoteEnd implements txn.Trash.
func (t *trashTracer) NoteEnd(m *txn.Markers, id [16]byte, partitions []int32, done func(error)) {
	var news logreport.TrashNews
	for _, index := range partitions {
		news.TxnEnds = append(news.TxnEnds, logreport.TxnEnd{
			TopicID: id, Partition: index, ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch,
			TransactionVersion: int8(m.TransactionVersion), Commit: m.Commit,
		})
	}
	t.tell(news, func(err error) {
		if errors.Is(err, kerr.UnsupportedVersion) {
			err = nil // such a controller has no trash, and the producer must not wait for another one
		}
		done(err)
	})
}
