package producer

import (
	"fmt"

	"gregor/internal/protocol/record"
)

// A Guard permits the first append of a producer's transaction to this partition. The broker uses
// it once the coordinator has confirmed that the partition belongs to the transaction (KIP-890).
// The zero Guard cannot open a transaction.
//
// A Guard becomes invalid when a batch or the marker of its transaction is written. So a delayed
// append that arrives after the abort marker is refused. Otherwise the append would open a
// transaction that nobody ends.
type Guard uint64

// Unverified is the Guard for an append that needs no verification, because verification is
// disabled or the caller is the coordinator.
const Unverified Guard = 1

// verification is the state of a producer whose first transactional batch is waiting for the
// coordinator's confirmation.
type verification struct {
	guard Guard
	atMs  int64
	epoch int16
	// adds is true for transaction version 2, where verification also adds the partition to the
	// transaction.
	adds bool

	// lowestSequence is the lowest sequence number among the producer's batches that wait for the
	// coordinator's verification. The batch with this number must be written first. Once a later
	// batch is in the log, every retry of the earlier one would be refused as out of order.
	lowestSequence int32
}

// StartVerification is called before the broker asks the coordinator to confirm a producer's
// transaction (KIP-890). It returns a token that the transaction's first append must present, or 0
// if the transaction is already open. See log.Log.StartVerification for the arguments.
func (ps *Table) StartVerification(id int64, epoch int16, sequence int32, adds bool, nowMs int64) (Guard, error) {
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

// TakeVerifications moves the pending transaction verifications (KIP-890) from old to ps. It is
// called when a closed log is replaced by one with the same records.
//
// Each verification is identified by a number, its Guard, and ps continues the old numbering. If a
// number were reused, a delayed append could pass as verified for a later transaction.
func (ps *Table) TakeVerifications(old *Table) {
	ps.verifying, ps.lastGuard = old.verifying, old.lastGuard
	old.verifying = nil
}

// AppendOptions select the checks of an append. A batch that is neither FromClient nor Replicated
// was built by a coordinator in this process.
type AppendOptions struct {
	// FromClient enables the checks of sequence numbers.
	FromClient bool
	// Replicated marks a batch that comes from the leader. It skips all checks, because the leader
	// has already accepted the batch.
	Replicated bool
	// Guard is the result of StartVerification, or Unverified. It is required if the batch opens a
	// transaction.
	Guard Guard
	// TransactionVersion is the KIP-890 version of the transaction that a marker ends.
	TransactionVersion int8
}

// checkVerified refuses a batch that opens a transaction in this partition, unless the coordinator
// has confirmed the transaction or t.Guard is Unverified. p is the producer's state before the
// append.
func (ps *Table) checkVerified(p *entry, b record.Batch, t AppendOptions, offset int64) error {
	if p.txnFirstOffset >= 0 && p.epoch == b.ProducerEpoch() || t.Guard == Unverified {
		return nil
	}
	if err := p.checkEpoch(b, t, offset); err != nil {
		return err
	}
	if v := ps.verifying[p.id]; t.Guard == 0 || v == nil || v.guard != t.Guard {
		return fmt.Errorf("%w: Record was not part of an ongoing transaction", ErrInvalidTxnState)
	}
	return nil
}

// checkNotOvertaking refuses a client's batch if an earlier batch of its producer is still waiting
// for verification. With transaction version 2, it also requires an unknown producer to start at
// sequence number 0.
func (ps *Table) checkNotOvertaking(p *entry, b record.Batch, offset int64) error {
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

// endsVerification reports whether a marker ends the transaction that the broker is still verifying
// with the coordinator (KIP-890).
//
// In transaction version 2, a marker has a higher producer epoch than the transaction that it ends.
// So a verification with the marker's own epoch is for the next transaction, and continues.
func (ps *Table) endsVerification(marker record.Batch, t AppendOptions) bool {
	v := ps.verifying[marker.ProducerID()]
	return v != nil && (t.TransactionVersion < 2 || v.epoch < marker.ProducerEpoch())
}

// endVerifications discards the pending verifications (KIP-890) of producers whose transaction has
// just been opened or ended in this log.
func (ps *Table) endVerifications() {
	if len(ps.verifying) > 0 {
		for _, id := range ps.verified {
			delete(ps.verifying, id)
		}
	}
}
