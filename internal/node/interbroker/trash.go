package interbroker

import (
	"cmp"
	"iter"
	"slices"
	"sync"
	"time"

	"gregor/internal/coordinator/txn"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"
)

// listTimeout limits how long a transactional producer is held back after a topic was deleted. The
// wait gives the topic's brokers time to report which transactions were open in it.
const listTimeout = 5 * time.Second

// trashEnds implements txn.Trash. A deleted topic cannot receive transaction markers, so trashEnds
// asks the controller to store each commit or abort in the metadata instead. It sends one request
// at a time. A commit or abort counts as stored once it appears in this broker's metadata.
type trashEnds struct {
	nodeID int32
	tell   func(logreport.TrashNews, func(error)) // sends to the controller; calls back on another goroutine

	// mu guards the fields below. Only Transactions.mu may be locked while mu is held.
	mu    sync.Mutex
	image *metadata.Image
	// writtenAs maps each deleted topic to the names under which producers wrote to it. An entry
	// remains until the topic is purged from the trash, or until it is restored and all its
	// partitions have a leader.
	writtenAs map[metadata.UUID][]string
	// byName lists the deleted topics by the name under which producers wrote to them.
	byName     map[string][]deletedTopic
	unsent     []logreport.TxnEnd
	unanswered map[logreport.TxnEnd]bool // the outcomes that are queued or in flight
}

type deletedTopic struct {
	id   metadata.UUID
	seen time.Time
}

func newTrashEnds(nodeID int32, image *metadata.Image, tell func(logreport.TrashNews, func(error))) *trashEnds {
	return &trashEnds{
		nodeID: nodeID, image: image, tell: tell,
		writtenAs: map[metadata.UUID][]string{}, byName: map[string][]deletedTopic{}, unanswered: map[logreport.TxnEnd]bool{},
	}
}

func (t *trashEnds) publish(delta *metadata.Delta, image *metadata.Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.image = image
	for td := range delta.Topics() {
		if cmp.Or(td.New, td.Old).Comeback != nil {
			t.index(td.ID())
		}
	}
	for old, now := range delta.Trash() {
		t.index(cmp.Or(old, now).ID)
	}
}

// index records the names under which producers wrote to a deleted topic, so that their
// transactions can find the topic by name. It also removes outdated names.
func (t *trashEnds) index(id metadata.UUID) {
	var names []string
	for i := int32(0); t.image.KeptPartition(id, i) != nil; i++ {
		if p := t.image.KeptPartition(id, i); p.IsComingBack() && !slices.Contains(names, p.Comeback.WrittenAs) {
			names = append(names, p.Comeback.WrittenAs)
		}
	}
	if slices.Equal(names, t.writtenAs[id]) {
		return
	}
	for _, name := range t.writtenAs[id] {
		t.byName[name] = slices.DeleteFunc(t.byName[name], func(other deletedTopic) bool { return other.id == id })
		if len(t.byName[name]) == 0 {
			delete(t.byName, name)
		}
	}
	delete(t.writtenAs, id)
	for _, name := range names {
		t.writtenAs[id] = names
		t.byName[name] = append(t.byName[name], deletedTopic{id, time.Now()})
	}
}

// deleted yields the partitions that had the given name when their topic was deleted. It omits a
// partition that has been restored and has had a leader since.
func (t *trashEnds) deleted(name ident.TopicPartition) iter.Seq2[deletedTopic, *metadata.Partition] {
	return func(yield func(deletedTopic, *metadata.Partition) bool) {
		for _, topic := range t.byName[name.Topic] {
			p := t.image.KeptPartition(topic.id, name.Partition)
			if p != nil && p.IsComingBack() && p.Comeback.WrittenAs == name.Topic && !yield(topic, p) {
				return
			}
		}
	}
}

// StoreEnd implements txn.Trash.
func (t *trashEnds) StoreEnd(shard int32, m *txn.Markers, name ident.TopicPartition) (present [16]byte, wait bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.image.Partition(name.Topic, name.Partition) != nil {
		present = t.image.Topic(name.Topic).ID
	}
	for topic, p := range t.deleted(name) {
		if !p.Comeback.NeedsEnd(m.Producer.ID) {
			continue
		}
		if own := t.image.Partition(ident.TransactionsTopic, shard); own == nil || own.Leader != t.nodeID {
			// This broker is no longer the transaction's coordinator, so it must not send the
			// commit or abort to the controller. The new coordinator might already have completed
			// the transaction. A late commit or abort from this broker would then be applied to the
			// producer's next transaction.
			return present, true
		}
		end := logreport.TxnEnd{
			TopicID: topic.id, Partition: name.Partition, LeaderEpoch: p.Comeback.LeaderEpoch,
			ProducerID: m.Producer.ID, ProducerEpoch: m.Producer.Epoch, TransactionVersion: int8(m.TransactionVersion),
		}
		if m.Commit {
			end.Outcome = logreport.Committed
		}
		t.store(end)
		wait = true
	}
	return present, wait
}

// DelaysWrites implements txn.Trash. It reports whether a producer's next transaction, T2, must
// wait because its previous transaction, T1, has written to a topic that is now deleted.
//
// The commit or abort of T1 was stored in the metadata, and not as a marker in the log. A partition
// leader that has not yet learned of the deletion still considers T1 open. Before transaction
// version 2, T1 and T2 have the same producer epoch, so the leader would take the records of T2 for
// part of T1.
//
// The wait ends when the leader has learned of the deletion and reported its open transactions. If
// that takes longer than listTimeout, the outcome of T1 is marked as uncertain, and T2 may proceed.
func (t *trashEnds) DelaysWrites(producer txn.Producer, partitions []ident.TopicPartition) (wait bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range partitions {
		for topic, p := range t.deleted(name) {
			end, stored := p.Comeback.TxnEnd(producer.ID)
			if !stored || end.InDoubt || end.TransactionVersion >= 2 || end.ProducerEpoch != producer.Epoch || !t.mayStillBeWritten(p) {
				continue
			}
			doubt := logreport.TxnEnd{
				TopicID:     topic.id,
				Partition:   name.Partition,
				LeaderEpoch: p.Comeback.LeaderEpoch,
				ProducerID:  producer.ID,
				Outcome:     logreport.InDoubt,
			}
			if time.Since(topic.seen) >= listTimeout {
				t.store(doubt)
			}
			wait = true
		}
	}
	return wait
}

// mayStillBeWritten reports whether some broker may not know yet that p's topic was deleted, and so
// may still accept records for p. It considers only the brokers that had all records of p when the
// topic was deleted.
func (t *trashEnds) mayStillBeWritten(p *metadata.Partition) bool {
	return slices.ContainsFunc(p.Comeback.Unlisted, func(id int32) bool {
		d, _ := p.Departure(id)
		b := t.image.Broker(id)
		restarted := b != nil && !d.Incarnation.IsZero() && b.Incarnation != d.Incarnation
		return p.ComesBackWith(id) && !restarted
	})
}

// HoldsUpRestore implements txn.Trash. It reports whether a deleted topic that was restored under a
// new name is waiting for the outcome of this producer's transaction.
func (t *trashEnds) HoldsUpRestore(producerID int64, partitions []ident.TopicPartition) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range partitions {
		for topic, p := range t.deleted(name) {
			restored := t.image.TopicByID(topic.id)
			if restored != nil && restored.Name != name.Topic && p.Comeback.NeedsEnd(producerID) && p.Comeback.Lists(producerID) {
				return true
			}
		}
	}
	return false
}

// store queues the commit or abort of a transaction that wrote to a deleted topic, so that the
// controller saves it in the metadata. The caller must hold mu.
//
// The transaction normally waits until its outcome is saved. Apache Kafka cannot save outcomes. So
// once the metadata shows a Kafka node, the partition is marked EndsLost, and the transaction stops
// waiting.
func (t *trashEnds) store(end logreport.TxnEnd) {
	if !t.unanswered[end] {
		t.unanswered[end] = true
		t.unsent = append(t.unsent, end)
		if len(t.unanswered) == 1 {
			t.send()
		}
	}
}

// send sends the queued transaction outcomes to the controller. It does not retry, because the
// waiting transactions queue their outcomes again. The caller must hold mu.
func (t *trashEnds) send() {
	ends := t.unsent
	t.unsent = nil
	t.tell(logreport.TrashNews{TxnEnds: ends}, func(error) {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, end := range ends {
			delete(t.unanswered, end)
		}
		if len(t.unsent) > 0 {
			t.send()
		}
	})
}
