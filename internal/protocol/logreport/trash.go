package logreport

import "gregor/internal/base/binlist"

// TrashNews is a broker's report about topics in the trash. Unlike the other reports, the
// controller stores it in the metadata.
type TrashNews struct {
	Logs    []TrashedLog
	Open    []OpenTxn
	TxnEnds []TxnEnd
}

// Fate says what has become of a log in the trash.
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
	// LeaderEpoch is the partition's leader epoch in the trash. It distinguishes successive
	// deletions of the same topic.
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

// TxnEnd is the result of a transaction whose marker cannot be written, because the partition is in
// the trash.
type TxnEnd struct {
	TopicID            [16]byte
	Partition          int32
	LeaderEpoch        int32 // LeaderEpoch identifies the deletion, as in TrashedLog.
	ProducerID         int64
	ProducerEpoch      int16
	TransactionVersion int8
	Outcome            Outcome
}

// Outcome says how a transaction has ended.
type Outcome int8

// The outcomes of a transaction. A coordinator sends InDoubt after Aborted or Committed if the
// producer starts another transaction while a log may still accept its records.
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
