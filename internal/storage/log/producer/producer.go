package producer

import (
	"errors"
	"fmt"
	"math"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logfile"
)

var (
	// ErrOutOfOrderSequence means that a batch neither continues its producer's sequence nor
	// repeats one of its last five batches (OUT_OF_ORDER_SEQUENCE_NUMBER). As in Apache Kafka, an
	// unknown producer may start with any sequence number.
	ErrOutOfOrderSequence = errors.New("out of order sequence number")
	// ErrInvalidProducerEpoch refuses a producer that has been replaced by a newer one
	// (INVALID_PRODUCER_EPOCH).
	ErrInvalidProducerEpoch = errors.New("invalid producer epoch")
	// ErrInvalidTxnState refuses a batch outside the producer's open transaction
	// (INVALID_TXN_STATE).
	ErrInvalidTxnState = errors.New("invalid transaction state")
	// ErrCoordinatorFenced refuses a marker of a coordinator that has been replaced
	// (TRANSACTION_COORDINATOR_FENCED).
	ErrCoordinatorFenced = errors.New("transaction coordinator fenced")
)

// keptBatches is how many batches of a producer are remembered: as many as a client may have in
// flight.
const keptBatches = 5

// Batch describes a stored batch, so that a retry of it can be recognized and answered.
type Batch struct {
	lastSequence int32
	OffsetDelta  int32 // OffsetDelta is the last offset minus the first offset.
	LastOffset   int64
	TimestampMs  int64
}

func (b Batch) firstSequence() int32 { return addSequence(b.lastSequence, -b.OffsetDelta) }

// addSequence adds to a sequence number, which runs from 0 to 2^31-1 and then starts at 0 again.
func addSequence(sequence, delta int32) int32 {
	return int32((int64(sequence) + int64(delta)) & math.MaxInt32)
}

// entry is the state of one producer id in one log. An append works on a copy of the entry. The
// copy replaces the original only after the batch has been written.
type entry struct {
	id               int64
	epoch            int16 // -1 if unknown
	coordinatorEpoch int32
	lastTimestampMs  int64
	txnFirstOffset   int64              // -1 if no transaction is open
	n                int8               // n is the number of valid elements of batches.
	batches          [keptBatches]Batch // batches holds the most recent batches, oldest first.
}

func newEntry(id int64) entry {
	return entry{id: id, epoch: -1, coordinatorEpoch: -1, lastTimestampMs: -1, txnFirstOffset: -1}
}

func (p *entry) lastSequence() int32 {
	if p.n == 0 {
		return -1
	}
	return p.batches[p.n-1].lastSequence
}

// duplicate returns the stored batch that b repeats, if any.
func (p *entry) duplicate(b record.Batch) (Batch, bool) {
	if p.epoch != b.ProducerEpoch() {
		return Batch{}, false
	}
	for _, old := range p.batches[:p.n] {
		if old.lastSequence == b.LastSequence() && old.firstSequence() == b.BaseSequence() {
			return old, true
		}
	}
	return Batch{}, false
}

// bump sets the producer's epoch. If the epoch changes, it forgets the stored batches, which can no
// longer be retried.
func (p *entry) bump(epoch int16) {
	if p.epoch != epoch {
		p.epoch, p.n = epoch, 0
	}
}

func (p *entry) remember(b Batch) {
	if int(p.n) == keptBatches {
		copy(p.batches[:], p.batches[1:])
		p.n--
	}
	p.batches[p.n] = b
	p.n++
}

// appendData validates a data batch that will be stored at offset, and applies it to p. After an
// error the caller must discard p. Errors: ErrInvalidProducerEpoch, ErrOutOfOrderSequence,
// ErrInvalidTxnState.
func (p *entry) appendData(b record.Batch, t AppendOptions, offset int64) error {
	if err := p.checkEpoch(b, t, offset); err != nil {
		return err
	}
	if t.FromClient {
		if err := p.checkSequence(b, offset); err != nil {
			return err
		}
	}
	p.bump(b.ProducerEpoch())
	p.remember(Batch{lastSequence: b.LastSequence(), OffsetDelta: b.LastOffsetDelta(),
		LastOffset: offset + int64(b.LastOffsetDelta()), TimestampMs: b.MaxTimestamp()})
	p.lastTimestampMs = b.MaxTimestamp()

	switch {
	case p.txnFirstOffset >= 0 && !b.IsTransactional():
		if !t.Replicated {
			return fmt.Errorf("%w: producer %d wrote outside its open transaction at offset %d", ErrInvalidTxnState, p.id, offset)
		}
	case p.txnFirstOffset < 0 && b.IsTransactional():
		p.txnFirstOffset = offset
	}
	return nil
}

func (p *entry) checkEpoch(b record.Batch, t AppendOptions, offset int64) error {
	if b.ProducerEpoch() < p.epoch && !t.Replicated {
		return fmt.Errorf("%w: producer %d at offset %d has epoch %d, the last seen is %d",
			ErrInvalidProducerEpoch, p.id, offset, b.ProducerEpoch(), p.epoch)
	}
	return nil
}

func (p *entry) checkSequence(b record.Batch, offset int64) error {
	first := b.BaseSequence()
	switch {
	case b.ProducerEpoch() != p.epoch:
		// An unknown producer may start with any number: its records may have been deleted.
		if first != 0 && p.epoch >= 0 {
			return fmt.Errorf("%w: producer %d at offset %d starts epoch %d with sequence number %d (current epoch %d)",
				ErrOutOfOrderSequence, p.id, offset, b.ProducerEpoch(), first, p.epoch)
		}
	case first != addSequence(p.lastSequence(), 1):
		return fmt.Errorf("%w: producer %d at offset %d: %d (incoming seq. number), %d (current end sequence number)",
			ErrOutOfOrderSequence, p.id, offset, first, p.lastSequence())
	}
	return nil
}

// completedTxn is a transaction that a marker ended.
type completedTxn struct {
	producerID, firstOffset, lastOffset int64
	aborted                             bool
}

// appendMarker applies a marker, which ends the open transaction. ok is false if none was open.
// Errors: ErrInvalidProducerEpoch, ErrCoordinatorFenced.
func (p *entry) appendMarker(b record.Batch, m marker, t AppendOptions, offset int64) (txn completedTxn, ok bool, err error) {
	if err := p.checkMarkerEpoch(b, t, offset); err != nil {
		return txn, false, err
	}
	if p.coordinatorEpoch > m.coordinatorEpoch && !t.Replicated {
		return txn, false, fmt.Errorf("%w: marker of producer %d at offset %d has coordinator epoch %d, the last seen is %d",
			ErrCoordinatorFenced, p.id, offset, m.coordinatorEpoch, p.coordinatorEpoch)
	}
	txn = completedTxn{producerID: p.id, firstOffset: p.txnFirstOffset, lastOffset: offset, aborted: m.aborted}
	ok = p.txnFirstOffset >= 0
	p.bump(b.ProducerEpoch())
	p.coordinatorEpoch = m.coordinatorEpoch
	p.txnFirstOffset = -1
	p.lastTimestampMs = m.timestampMs
	return txn, ok, nil
}

// checkMarkerEpoch is like checkEpoch, but with transaction version 2 it requires a higher epoch
// than the producer's. The same epoch is accepted in two cases: the marker is a retry, or the
// producer has exhausted its epochs.
func (p *entry) checkMarkerEpoch(b record.Batch, t AppendOptions, offset int64) error {
	if t.TransactionVersion < 2 || t.Replicated || b.ProducerEpoch() != p.epoch {
		return p.checkEpoch(b, t, offset)
	}
	if p.txnFirstOffset < 0 || p.epoch == math.MaxInt16 {
		return nil
	}
	return fmt.Errorf("%w: marker of producer %d at offset %d has epoch %d, that of the open transaction; a higher one is expected",
		ErrInvalidProducerEpoch, p.id, offset, p.epoch)
}

// marker is the control record that ends a transaction.
type marker struct {
	aborted          bool
	coordinatorEpoch int32
	timestampMs      int64
}

// readMarker returns the transaction marker in a control batch. ok is false if compaction has
// emptied the batch, or if it is another kind of control batch.
func readMarker(b record.Batch) (m marker, ok bool, err error) {
	for r, err := range b.Records() {
		if err != nil {
			return m, false, err
		}
		_, kind, err := record.ParseControlKey(r.Key)
		if err != nil {
			return m, false, err
		}
		if kind != record.ControlAbort && kind != record.ControlCommit {
			return m, false, nil
		}
		end, err := record.ParseEndTxnMarker(r.Value)
		if err != nil {
			return m, false, err
		}
		return marker{aborted: kind == record.ControlAbort, coordinatorEpoch: end.CoordinatorEpoch, timestampMs: r.Timestamp}, true, nil
	}
	return m, false, nil
}

func (p *entry) snapshot() logfile.SnapshotEntry {
	e := logfile.SnapshotEntry{ProducerID: p.id, Epoch: p.epoch, LastSequence: -1, LastOffset: -1, TimestampMs: p.lastTimestampMs,
		CoordinatorEpoch: p.coordinatorEpoch, TxnFirstOffset: p.txnFirstOffset}
	if p.n > 0 {
		b := p.batches[p.n-1]
		e.LastSequence, e.LastOffset, e.OffsetDelta = b.lastSequence, b.LastOffset, b.OffsetDelta
	}
	return e
}

func restoredEntry(e logfile.SnapshotEntry) entry {
	p := newEntry(e.ProducerID)
	p.epoch, p.coordinatorEpoch, p.lastTimestampMs, p.txnFirstOffset = e.Epoch, e.CoordinatorEpoch, e.TimestampMs, e.TxnFirstOffset
	if e.LastOffset >= 0 {
		p.remember(Batch{lastSequence: e.LastSequence, OffsetDelta: e.OffsetDelta, LastOffset: e.LastOffset, TimestampMs: e.TimestampMs})
	}
	return p
}
