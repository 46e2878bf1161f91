package interbroker

import (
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

	mu       sync.Mutex // a leaf
	image    *metadata.Image
	restored map[string][]metadata.UUID // by former name
}

func (t *trashTracer) publish(delta *metadata.Delta, image *metadata.Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.image = image
	for td := range delta.Topics() {
		switch {
		case td.Created() && td.New.Comeback != nil:
			name := td.New.Comeback.FormerName
			t.restored[name] = append(t.restored[name], td.ID())
		case td.Deleted() && td.Old.Comeback != nil:
			name := td.Old.Comeback.FormerName
			t.restored[name] = slices.DeleteFunc(t.restored[name], func(id metadata.UUID) bool { return id == td.ID() })
			if len(t.restored[name]) == 0 {
				delete(t.restored, name)
			}
		}
	}
}

// Trace implements txn.Trash.
func (t *trashTracer) Trace(m *txn.Markers, p txn.TopicPartition) (trashed [][16]byte, restored []string) {
	lacksEnd := func(mp *metadata.Partition, deletedMs int64) bool {
		if mp == nil || m.StartMs > deletedMs+deletionMarginMs {
			return false
		}
		_, known := mp.Comeback.TxnEnd(m.Producer.ID)
		return !known
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, topic := range t.image.TrashedNamed(p.Topic) {
		if lacksEnd(topic.Partition(p.Partition), topic.DeletedMs) {
			trashed = append(trashed, topic.ID)
		}
	}
	for _, id := range t.restored[p.Topic] {
		topic := t.image.TopicByID(id)
		if topic != nil && lacksEnd(t.image.Partition(topic.Name, p.Partition), topic.Comeback.DeletedMs) {
			restored = append(restored, topic.Name)
		}
	}
	return trashed, restored
}

// NoteEnd implements txn.Trash.
func (t *trashTracer) NoteEnd(m *txn.Markers, topic string, id [16]byte, done func(error)) {
	var news logreport.TrashNews
	for _, p := range m.Partitions {
		if p.Topic == topic {
			news.TxnEnds = append(news.TxnEnds, logreport.TxnEnd{
				TopicID: id, Partition: p.Partition, ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch,
				TransactionVersion: int8(m.TransactionVersion), Commit: m.Commit,
			})
		}
	}
	t.tell(news, func(err error) {
		if errors.Is(err, kerr.UnsupportedVersion) {
			err = nil // such a controller has no trash, and the producer must not wait for another one
		}
		done(err)
	})
}
