package logreport

import "gregor/internal/base/binlist"

// TrashNews is what a broker tells the controller about topics in the trash. Unlike the reports of logs, it goes into the metadata.
type TrashNews struct {
	Logs    []TrashedLog
	Open    []OpenTxn
	TxnEnds []TxnEnd
}

// Fate says what has become of a log in the trash.
type Fate int8

const (
	// Kept means that the log is synced and set aside.
	Kept Fate = iota
	// NotFound means that the broker has started without it.
	NotFound
	// GivenUp means that the broker has removed it to make room.
	GivenUp
	// Found means that the broker has started with it again after NotFound.
	Found
	// Listed means that the log takes no more records, and that TrashNews.Open has all its open transactions.
	Listed
)

// TrashedLog is the news of one replica.
type TrashedLog struct {
	TopicID     [16]byte
	Partition   int32
	LeaderEpoch int32 // of the partition in the trash, which tells one deletion of a topic from the next
	Fate        Fate
	LastEpoch   int32 // as in Log; only with Kept
	EndOffset   int64
}

// OpenTxn is a transaction that is open in a log.
type OpenTxn struct {
	Log           int32 // an index of TrashNews.Logs
	ProducerID    int64
	ProducerEpoch int16
}

// TxnEnd is a marker that a partition in the trash cannot get.
type TxnEnd struct {
	TopicID            [16]byte
	Partition          int32
	LeaderEpoch        int32 // as in TrashedLog
	ProducerID         int64
	ProducerEpoch      int16
	TransactionVersion int8
	Outcome            Outcome
}

// Outcome says how a transaction has ended.
type Outcome int8

// The outcomes. InDoubt follows one of the others if the producer goes on while a log may still take its records.
const (
	Aborted Outcome = iota
	Committed
	InDoubt
)

// IsEmpty reports whether there is no news.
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
	if len(b) < 12 { // not even the three counts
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
