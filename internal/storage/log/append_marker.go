package log

import (
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/producer"
)

// Marker ends a producer's transaction in this partition.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16 // with transactions version 2 one more than the transaction's
	CoordinatorEpoch int32 // leader epoch of the coordinator's partition of __transaction_state
	Commit           bool  // else abort

	// TransactionVersion is that of the transaction (KIP-890). With 2 and above the producer epoch must be above that of
	// the transaction, so that a late batch of it is refused; a repeated marker, that finds no transaction open, is let
	// through.
	TransactionVersion int8
}

// AppendMarker appends a marker as the partition's leader, even if the producer has no open transaction. Apache Kafka does the
// same: the coordinator repeats the marker until it is acknowledged.
//
// Errors: ErrInvalidProducerEpoch for a marker of an older epoch than the producer's, ErrCoordinatorFenced for one from a
// coordinator that has been replaced; those of AppendGuarded.
func (l *Log) AppendMarker(m Marker, leaderEpoch int32) (AppendInfo, error) {
	b := record.EndTxnBatch(m.ProducerID, m.ProducerEpoch, m.Commit, m.CoordinatorEpoch, l.now().UnixMilli())
	return l.appendLeader(b, leaderEpoch, Coordinator, nil, producer.AppendOptions{Guard: producer.Unverified, TransactionVersion: m.TransactionVersion})
}

// StartVerification begins the first append of a transaction. It returns 0 if the producer's transaction is already open in
// this epoch, which needs no verification. Otherwise it returns the Guard to append with after the coordinator has agreed; all
// callers get the same one until then. sequence is the first number of the batch, or -1. adds says that the coordinator is
// asked to add the partition. Errors: ErrInvalidProducerEpoch, ErrClosed, ErrDirOffline.
func (l *Log) StartVerification(producerID int64, epoch int16, sequence int32, adds bool) (producer.Guard, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	return l.producers.StartVerification(producerID, epoch, sequence, adds, l.now().UnixMilli())
}

// OpenTransactionsBelow returns the producers whose transactions began below an offset, and have no marker in the log.
func (l *Log) OpenTransactionsBelow(offset int64) []producer.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.OpenBelow(offset)
}
