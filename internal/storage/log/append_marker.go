package log

import (
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/producer"
)

// Marker ends a producer's transaction in this partition.
type Marker struct {
	ProducerID int64
	// ProducerEpoch is the producer's epoch in the transaction. With transaction version 2, it is
	// one higher.
	ProducerEpoch    int16
	CoordinatorEpoch int32 // leader epoch of the coordinator's partition of __transaction_state
	Commit           bool  // Commit is false for an abort marker.

	// TransactionVersion is the KIP-890 version of the transaction. From version 2 on,
	// ProducerEpoch must be higher than the epoch of the open transaction, so that late batches of
	// the transaction are fenced. A resent marker is still accepted, because its transaction is no
	// longer open.
	TransactionVersion int8
}

// AppendMarker appends a commit or abort marker as the partition's leader. As in Apache Kafka, it
// succeeds even if the producer has no open transaction, because the coordinator resends a marker
// until it is acknowledged.
//
// Besides the errors of AppendGuarded, it returns:
//   - ErrInvalidProducerEpoch if the marker has an older epoch than the producer.
//   - ErrCoordinatorFenced if the marker comes from a coordinator that has been replaced.
func (l *Log) AppendMarker(m Marker, leaderEpoch int32) (AppendInfo, error) {
	b := record.EndTxnBatch(m.ProducerID, m.ProducerEpoch, m.Commit, m.CoordinatorEpoch, l.now().UnixMilli())
	return l.appendLeader(b, leaderEpoch, Coordinator, nil,
		producer.AppendOptions{Guard: producer.Unverified, TransactionVersion: m.TransactionVersion})
}

// StartVerification is called before a transaction's first batch is appended to this log. The
// caller must then ask the coordinator to confirm the transaction, and pass the returned Guard to
// the append. Concurrent callers get the same Guard. The Guard is 0 if the transaction is already
// open in this producer epoch, and so needs no verification.
//
// sequence is the batch's first sequence number, or -1. Pass adds=true if the coordinator is also
// asked to add the partition to the transaction.
//
// Errors: ErrInvalidProducerEpoch, ErrClosed, ErrDirOffline.
func (l *Log) StartVerification(producerID int64, epoch int16, sequence int32, adds bool) (producer.Guard, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.usable(); err != nil {
		return 0, err
	}
	return l.producers.StartVerification(producerID, epoch, sequence, adds, l.now().UnixMilli())
}

// OpenTransactionsBelow returns the producers that have an open transaction whose first record is
// below offset.
func (l *Log) OpenTransactionsBelow(offset int64) []producer.State {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.OpenBelow(offset)
}
