package logreport

import "gregor/internal/base/binlist"

// TrashNews is what a broker tells the controller about deleted topics that can still be restored.
// It is the only part of a ReportLogs request that the controller stores in the metadata.
type TrashNews struct {
	Logs    []TrashedLog
	Open    []OpenTxn
	TxnEnds []TxnEnd
}

// Fate says what has become of the log of a topic in the trash, that is, a deleted topic that can
// still be restored.
type Fate int8

const (
	// Kept means that the broker has synced the log, and keeps it for a possible restore.
	Kept Fate = iota
	// NotFound means that the log was missing when the broker started.
	NotFound
	// GivenUp means that the broker has removed the log to free space.
	GivenUp
	// Found means that a log that was reported as NotFound was present again at a later start.
	Found
	// Listed means that the log accepts no more records, and that TrashNews.Open contains all its
	// open transactions.
	Listed
)

// TrashedLog is the report about one replica of a topic in the trash.
type TrashedLog struct {
	TopicID   [16]byte
	Partition int32
	// LeaderEpoch is the leader epoch that the partition has while it is deleted. If a topic is
	// deleted, restored and deleted again, the epoch tells the two deletions apart.
	LeaderEpoch int32
	Fate        Fate
	// LastEpoch is the leader epoch of the last record. It is set only if Fate is Kept.
	LastEpoch int32
	EndOffset int64
}

// OpenTxn is a transaction that is open in a log.
type OpenTxn struct {
	Log           int32 // Log is an index into TrashNews.Logs.
	ProducerID    int64
	ProducerEpoch int16
}

// TxnEnd reports whether a transaction committed or aborted, for a partition whose topic is deleted
// but can still be restored. No marker can be written to such a partition.
type TxnEnd struct {
	TopicID   [16]byte
	Partition int32
	// A topic can be deleted, restored and deleted again. LeaderEpoch identifies which deletion is
	// meant.
	LeaderEpoch        int32
	ProducerID         int64
	ProducerEpoch      int16
	TransactionVersion int8
	Outcome            Outcome
}

// Outcome says how a transaction has ended.
type Outcome int8

// These are the outcomes of a transaction that a coordinator reports for a partition of a deleted
// topic.
//
// InDoubt withdraws an earlier Aborted or Committed. It is sent if the producer starts its next
// transaction while a replica of the partition may still accept records. An open transaction in
// that replica could then be either the old or the new one.
const (
	Aborted Outcome = iota
	Committed
	InDoubt
)

// IsEmpty reports whether the report contains neither logs nor transaction results.
func (n TrashNews) IsEmpty() bool { return len(n.Logs)+len(n.TxnEnds) == 0 }

func (n TrashNews) appendTo(b []byte) []byte {
	if n.IsEmpty() {
		return b
	}
	b = binlist.Append(b, n.Logs)
	b = binlist.Append(b, n.Open)
	return binlist.Append(b, n.TxnEnds)
}

func (n *TrashNews) readFrom(b []byte) (err error) {
	if len(b) < 12 { // too short for three list lengths, so the request has no report on the trash
		return nil
	}
	n.Logs, b, err = binlist.Cut[TrashedLog](b)
	if err != nil {
		return err
	}
	n.Open, b, err = binlist.Cut[OpenTxn](b)
	if err != nil {
		return err
	}
	n.TxnEnds, _, err = binlist.Cut[TxnEnd](b)
	return err
}
