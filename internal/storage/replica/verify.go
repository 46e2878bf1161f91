package replica

import (
	"errors"
	"sync"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
)

// Verification asks a transaction's coordinator whether partitions belong to the producer's ongoing transaction (KIP-890), with
// one AddPartitionsToTxn. With Add the coordinator adds missing partitions (transactions version 2).
type Verification struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Add             bool
	Partitions      []ident.TopicPartition
}

// ErrNotVerified: the coordinator refused. The error wraps the coordinator's error, or that of the connection.
var ErrNotVerified = errors.New("not verified by the transaction coordinator")

// Opening is a batch that may be the first one of its producer's transaction in a partition.
type Opening struct {
	Partition     *Partition
	ProducerID    int64
	ProducerEpoch int16
	Sequence      int32 // of its first record; -1 if it has none

	// Append is called once, with the guard for the append or with an error: at once if no verification is needed, otherwise on
	// any goroutine after the coordinator's answer. For one producer and partition, the calls have the order of the calls of
	// Verify, and do not overlap. Errors: log.ErrInvalidProducerEpoch, ErrNotVerified, those of Partition.Append.
	Append func(guard log.Guard, err error)
}

// Verify calls Append for each batch when its transaction is known to be open. All batches belong to one producer epoch of
// transactionalID. It sends one request to the coordinator, for the partitions without a verification in progress.
func (m *Manager) Verify(transactionalID string, add bool, batches []Opening) {
	if m.o.Verify == nil || !add && m.o.Verified != nil && !m.o.Verified() {
		for i := range batches {
			_, err := batches[i].Partition.leadFor(batches[i].ProducerID)
			batches[i].Append(log.Unverified, err)
		}
		return
	}
	v := Verification{TransactionalID: transactionalID, Add: add}
	var asked []*heldQueue
	for i := range batches {
		o := &batches[i]
		var q *heldQueue
		var err error
		if m.o.SeveralDisks && len(asked) > 0 && !o.Partition.diskHangs() {
			q, err = o.holdBehind(&asked, add)
		} else {
			q, err = o.Partition.holdOpening(o, add)
		}
		if err != nil || q == nil {
			if err != nil {
				o.Append(0, err)
			}
			continue
		}
		v.ProducerID, v.ProducerEpoch = o.ProducerID, o.ProducerEpoch
		asked = append(asked, q)
	}
	if len(asked) == 0 {
		return
	}
	for _, q := range asked {
		v.Partitions = append(v.Partitions, ident.TopicPartition{Topic: q.p.topic, Partition: q.p.index})
	}
	m.o.Verify(v, func(errs []error) {
		for i, q := range asked {
			var err error
			if i < len(errs) && errs[i] != nil {
				err = errors.Join(ErrNotVerified, errs[i])
			}
			if m.o.SeveralDisks {
				q.p.awaitDisk(func() { q.answered(err) })
			} else {
				q.answered(err)
			}
		}
	})
}

// holdBehind is holdOpening while earlier queues wait for their question to the coordinator. If the disk hangs, it refuses those and
// takes them from the list. Otherwise the producer's retries for healthy disks would join them, and wait too.
func (o *Opening) holdBehind(earlier *[]*heldQueue, add bool) (q *heldQueue, err error) {
	returned := make(chan struct{})
	ended := o.Partition.awaitDisk(func() {
		defer close(returned)
		q, err = o.Partition.holdOpening(o, add)
	})
	if !ended {
		for _, other := range *earlier {
			go other.answered(errDiskHung) // it may be on the same disk
		}
		*earlier = nil
	}
	<-returned
	return q, err
}

// heldAppends are the appends of a partition that wait for the coordinators of their transactions.
type heldAppends struct {
	mu     sync.Mutex
	queues map[heldKey]*heldQueue
}

type heldKey struct {
	producerID int64
	epoch      int16
}

// heldQueue holds the batches of one producer epoch in the order of arrival. Later ones would be out of sequence before the
// first.
type heldQueue struct {
	p       *Partition
	key     heldKey
	guard   log.Guard
	waiting []func(log.Guard, error)
}

// holdOpening appends a batch that needs no verification, or else adds it to its queue. It returns the queue if the caller must
// ask the coordinator.
func (p *Partition) holdOpening(o *Opening, add bool) (*heldQueue, error) {
	q, err := p.hold(o, add)
	if p.awaitSwitch(err) {
		return p.hold(o, add)
	}
	return q, err
}

func (p *Partition) hold(o *Opening, add bool) (*heldQueue, error) {
	ld, err := p.leadFor(o.ProducerID)
	if err != nil {
		return nil, err
	}
	key := heldKey{o.ProducerID, o.ProducerEpoch}
	p.held.mu.Lock()
	guard, err := ld.log.StartVerification(o.ProducerID, o.ProducerEpoch, o.Sequence, add)
	if err != nil {
		p.held.mu.Unlock()
		return nil, err
	}
	if q := p.held.queues[key]; q != nil && (guard == q.guard || guard == 0) {
		// With 0 the transaction is open now, and the earlier batches are still being written. Another guard belongs to the
		// producer's next transaction in the same epoch: the waiting batches belong to one that has ended.
		q.waiting = append(q.waiting, o.Append)
		p.held.mu.Unlock()
		return nil, nil
	}
	if guard == 0 {
		p.held.mu.Unlock()
		o.Append(0, nil)
		return nil, nil
	}
	q := &heldQueue{p: p, key: key, guard: guard, waiting: []func(log.Guard, error){o.Append}}
	if p.held.queues == nil {
		p.held.queues = make(map[heldKey]*heldQueue)
	}
	p.held.queues[key] = q
	p.held.mu.Unlock()
	return q, nil
}

// answered appends the waiting batches in order. The first one uses the guard and opens the transaction for the others.
func (q *heldQueue) answered(err error) {
	guard := q.guard
	if err != nil {
		guard = 0
	}
	h := &q.p.held
	for {
		h.mu.Lock()
		waiting := q.waiting
		q.waiting = nil
		if len(waiting) == 0 && h.queues[q.key] == q {
			delete(h.queues, q.key)
		}
		h.mu.Unlock()
		if len(waiting) == 0 {
			return
		}
		for _, do := range waiting {
			do(guard, err)
		}
	}
}
