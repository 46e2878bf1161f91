package log

import (
	"fmt"

	"gregor/internal/protocol/record"
)

// Guard allows the append that opens a transaction of a producer in this partition, after the coordinator has confirmed that
// the partition belongs to the producer's transaction (KIP-890). It becomes invalid when a batch or the marker of that
// transaction is written. So an append that is delayed until after the abort cannot open a transaction that nobody would end.
// The zero Guard opens nothing.
type Guard uint64

// Unverified is the Guard of an append without verification: it is switched off, or the caller is the coordinator.
const Unverified Guard = 1

// verification is the state of a producer between the question to the coordinator and the append.
type verification struct {
	guard Guard
	atMs  int64
	epoch int16
	adds  bool // the coordinator adds the partition to the transaction: a producer of transactions version 2

	// lowestSequence is the lowest sequence number of a waiting batch. Later batches must not be written before it, or it would
	// be out of order for ever.
	lowestSequence int32
}

// StartVerification begins the first append of a transaction. It returns 0 if the producer's transaction is already open in
// this epoch, which needs no verification. Otherwise it returns the Guard to append with after the coordinator has agreed; all
// callers get the same one until then. sequence is the first number of the batch, or -1. adds says that the coordinator is
// asked to add the partition. Errors: ErrInvalidProducerEpoch, ErrClosed, ErrDirOffline.
func (l *Log) StartVerification(producerID int64, epoch int16, sequence int32, adds bool) (Guard, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	return l.producers.startVerification(producerID, epoch, sequence, adds, l.now().UnixMilli())
}

func (ps *producers) startVerification(id int64, epoch int16, sequence int32, adds bool, nowMs int64) (Guard, error) {
	if p := ps.byID[id]; p != nil {
		if epoch < p.epoch {
			return 0, fmt.Errorf("%w: producer %d has epoch %d, the last seen is %d", ErrInvalidProducerEpoch, id, epoch, p.epoch)
		}
		if p.txnFirstOffset >= 0 && p.epoch == epoch {
			return 0, nil
		}
	}
	v := ps.verifying[id]
	if v == nil {
		if ps.verifying == nil {
			ps.verifying = map[int64]*verification{}
		}
		ps.lastGuard++
		v = &verification{guard: Unverified + ps.lastGuard, atMs: nowMs, epoch: epoch, adds: adds, lowestSequence: sequence}
		ps.verifying[id] = v
	}
	switch {
	case epoch > v.epoch:
		v.epoch, v.lowestSequence = epoch, sequence
	case epoch == v.epoch:
		v.lowestSequence = min(v.lowestSequence, sequence)
	}
	return v.guard, nil
}

// takeVerifications continues the verifications of a closed log with the same records. Guards are numbers that each log counts for
// itself, so the count goes on too: otherwise a late append with a guard of the old log could open a later transaction.
func (l *Log) takeVerifications(closed *Log) {
	closed.mu.Lock()
	verifying, lastGuard := closed.producers.verifying, closed.producers.lastGuard
	closed.producers.verifying = nil
	closed.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.verifying = verifying
	l.producers.lastGuard = lastGuard
}

// appendOptions say how to check an append.
type appendOptions struct {
	origin             Origin
	guard              Guard
	transactionVersion int8   // of a marker
	at                 *int64 // where the log must end; nil: anywhere
}

// checkVerified refuses a transactional batch that the coordinator may not know of. p is the producer's state before the
// append.
func (ps *producers) checkVerified(p *producer, b record.Batch, t appendOptions, offset int64) error {
	if p.txnFirstOffset >= 0 && p.epoch == b.ProducerEpoch() || t.guard == Unverified {
		return nil
	}
	if err := p.checkEpoch(b, t.origin, offset); err != nil {
		return err
	}
	if v := ps.verifying[p.id]; t.guard == 0 || v == nil || v.guard != t.guard {
		return fmt.Errorf("%w: Record was not part of an ongoing transaction", ErrInvalidTxnState)
	}
	return nil
}

// checkHeld refuses a client's batch that overtakes one which waits for verification. In transactions version 2 it also refuses
// a first batch of an unknown producer with a sequence number above 0.
func (ps *producers) checkHeld(p *producer, b record.Batch, offset int64) error {
	v := ps.verifying[p.id]
	if v == nil {
		return nil
	}
	switch first := b.BaseSequence(); {
	case v.adds && first != 0 && p.n == 0:
		return fmt.Errorf("%w: producer %d at offset %d: %d (incoming seq. number), 0 is expected since no state of the producer is known",
			ErrOutOfOrderSequence, p.id, offset, first)
	case first > v.lowestSequence:
		return fmt.Errorf("%w: producer %d at offset %d: %d (incoming seq. number), %d (earliest seen sequence)",
			ErrOutOfOrderSequence, p.id, offset, first, v.lowestSequence)
	}
	return nil
}

// endsVerification reports whether a marker ends the transaction that a waiting batch belongs to. In transactions version 2 the
// marker has a later epoch than its transaction; a waiting batch with the marker's epoch belongs to the next transaction, which
// waits for this marker.
func (ps *producers) endsVerification(marker record.Batch, t appendOptions) bool {
	v := ps.verifying[marker.ProducerID()]
	return v != nil && (t.transactionVersion < 2 || v.epoch < marker.ProducerEpoch())
}

// endVerifications ends the verification of producers whose transaction is now open or has ended.
func (ps *producers) endVerifications() {
	if len(ps.verifying) > 0 {
		for _, id := range ps.verified {
			delete(ps.verifying, id)
		}
	}
}
