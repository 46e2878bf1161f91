package replica

import (
	"errors"
	"sync"

	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/producer"
)

// Verification describes one AddPartitionsToTxn request to a transaction coordinator. It asks
// whether partitions belong to the producer's ongoing transaction (KIP-890). If the field Add is
// set, the coordinator adds the missing partitions, as transaction version 2 requires.
type Verification struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Add             bool
	Partitions      []ident.TopicPartition
}

// ErrNotVerified means that the transaction coordinator refused a verification, or could not be
// reached. It is joined with the cause.
var ErrNotVerified = errors.New("not verified by the transaction coordinator")

// Opening is a batch that may be the first one of its producer's transaction in a partition.
type Opening struct {
	Partition     *Partition
	ProducerID    int64
	ProducerEpoch int16
	Sequence      int32 // Sequence is the batch's base sequence, or -1.

	// Append is the callback that writes the batch. It is called once, with either the verification
	// guard (KIP-890) or an error. The error is log.ErrInvalidProducerEpoch, ErrNotVerified, or an
	// error of Partition.Append.
	//
	// If no verification is needed, the call is immediate. Otherwise it comes on any goroutine
	// after the transaction coordinator has answered. For one producer and partition, the callbacks
	// run one at a time, in the order of the Verify calls.
	Append func(guard producer.Guard, err error)
}

// Verify asks the transaction coordinator whether the partition of each batch belongs to the
// producer's open transaction. It passes the result to the batch's Append callback. All batches
// must belong to transactionalID, and have the same producer epoch.
//
// Verify sends at most one request, which omits the partitions that are already being verified.
func (m *Manager) Verify(transactionalID string, add bool, batches []Opening) {
	if m.o.Verify == nil || !add && m.o.Verified != nil && !m.o.Verified() {
		for i := range batches {
			_, err := batches[i].Partition.leadFor(batches[i].ProducerID)
			batches[i].Append(producer.Unverified, err)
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

// holdBehind is like holdOpening: it appends a transactional batch, or queues it for verification
// by the transaction coordinator. In addition, if this partition's disk hangs, it fails the batches
// in *earlier and sets *earlier to nil.
//
// Those batches come from the same Produce request, and are verified only after holdBehind returns.
// One hung disk would otherwise block them, and the producer's retries, in other partitions too.
func (o *Opening) holdBehind(earlier *[]*heldQueue, add bool) (q *heldQueue, err error) {
	returned := make(chan struct{})
	ended := o.Partition.awaitDisk(func() {
		defer close(returned)
		q, err = o.Partition.holdOpening(o, add)
	})
	if !ended {
		for _, other := range *earlier {
			// Use a goroutine, because that queue's partition may be on the hung disk too.
			go other.answered(errDiskHung)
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

// heldQueue holds the batches of one producer epoch that wait for a verification, in order of
// arrival. A later batch must not overtake the first batch, or its sequence number would be out of
// order.
type heldQueue struct {
	p       *Partition
	key     heldKey
	guard   producer.Guard
	waiting []func(producer.Guard, error)
}

// holdOpening appends a transactional batch at once if it needs no verification, and otherwise
// queues it. It returns the queue if the caller must send a verification request to the
// coordinator.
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
	guard, err := ld.log.Load().StartVerification(o.ProducerID, o.ProducerEpoch, o.Sequence, add)
	if err != nil {
		p.held.mu.Unlock()
		return nil, err
	}
	if q := p.held.queues[key]; q != nil && (guard == q.guard || guard == 0) {
		// Earlier batches of this transaction are still queued, so this batch must follow them. The
		// verification guard (KIP-890) shows that it is the same transaction:
		//   - If it equals the queue's guard, the queued batches wait for the coordinator.
		//   - If it is 0, the transaction is open, and the queued batches are being written.
		//
		// Any other guard belongs to the producer's next transaction, which gets a new queue below.
		q.waiting = append(q.waiting, o.Append)
		p.held.mu.Unlock()
		return nil, nil
	}
	if guard == 0 {
		p.held.mu.Unlock()
		o.Append(0, nil)
		return nil, nil
	}
	q := &heldQueue{p: p, key: key, guard: guard, waiting: []func(producer.Guard, error){o.Append}}
	if p.held.queues == nil {
		p.held.queues = make(map[heldKey]*heldQueue)
	}
	p.held.queues[key] = q
	p.held.mu.Unlock()
	return q, nil
}

// answered passes the transaction coordinator's response to the waiting batches, in order. After a
// success, the first batch is appended with the verification guard (KIP-890). That opens the
// transaction in the log, so the other batches can follow.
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
