package log

import (
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/producer"
)

// Marker ends a producer's transaction in this partition.
type Marker struct {
	ProducerID int64
	// ProducerEpoch is the transaction's epoch, or that epoch plus one with transaction version 2.
	ProducerEpoch    int16
	CoordinatorEpoch int32 // leader epoch of the coordinator's partition of __transaction_state
	Commit           bool  // Commit is false for an abort marker.

	// TransactionVersion is the KIP-890 version of the transaction. From version 2 on,
	// ProducerEpoch must be higher than the transaction's epoch, which fences late batches of the
	// transaction. A repeated marker, which finds no open transaction, is accepted.
	TransactionVersion int8
}

// AppendMarker appends a marker as the partition's leader, even if the producer has no open
// transaction. Apache Kafka does the same: the coordinator repeats the marker until it is
// acknowledged.
//
// Errors: ErrInvalidProducerEpoch for a marker of an older epoch than the producer's,
// ErrCoordinatorFenced for one from a coordinator that has been replaced; those of AppendGuarded.
func (l *Log) AppendMarker(m Marker, leaderEpoch int32) (AppendInfo, error) {
	b := record.EndTxnBatch(m.ProducerID, m.ProducerEpoch, m.Commit, m.CoordinatorEpoch, l.now().UnixMilli())
	return l.appendLeader(b, leaderEpoch, Coordinator, nil,
		producer.AppendOptions{Guard: producer.Unverified, TransactionVersion: m.TransactionVersion})
}

// StartVerification prepares the first append of a transaction. It returns the Guard to append with
// once the coordinator has confirmed the transaction; concurrent callers get the same Guard. It
// returns 0 if the transaction is already open in this epoch, and needs no verification.
//
// sequence is the batch's first sequence number, or -1. adds is true if the coordinator is asked to
// add the partition to the transaction. Errors: ErrInvalidProducerEpoch, ErrClosed, ErrDirOffline.
func (l *Log) StartVerification(producerID int64, epoch int16, sequence int32, adds bool) (producer.Guard, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	return l.producers.StartVerification(producerID, epoch, sequence, adds, l.now().UnixMilli())
}

// OpenTransactionsBelow returns the producers whose transactions began below an offset, and have no
// marker in the log.
func (l *Log) OpenTransactionsBelow(offset int64) []producer.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.OpenBelow(offset)
}
