package txn

import (
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Event is an input to the state machine of one __transaction_state partition. It is a request, or
// a notice that a transaction's markers have been written.
type Event interface{ event() }

// Reply is an output of the state machine: either the reply to an Event, or a *Markers that must be
// sent to partition leaders.
type Reply any

// initProducer is the event for an InitProducerId request with a transactional id. The reply has
// the type [initReply] or [needsID].
type initProducer struct {
	id        string
	timeoutMs int32
	expected  *Producer // the id and epoch that the producer claims (KIP-360); nil for a new producer
	// newID is -1 at first. After a [needsID] reply, the caller sets it to an unused producer id
	// and submits the event again.
	newID int64
}

// needsID is the machine's reply when it needs a new producer id, which only the controller can
// assign. The caller must get an id, and submit the event again with that id.
type needsID struct{}

type initReply struct {
	err      *kerr.Error
	producer Producer
}

// addPartitions is the event for an AddPartitionsToTxn or AddOffsetsToTxn request. The reply is an
// [addReply].
type addPartitions struct {
	id         string
	producer   Producer
	partitions []ident.TopicPartition
	verifyOnly bool
	// mayWait lets the request wait until the previous transaction's markers are written, instead
	// of failing with CONCURRENT_TRANSACTIONS.
	mayWait bool
	version int16 // transaction version
}

type addReply struct {
	err *kerr.Error
	// missing[i] is true if partition i of the request is not in the transaction. It is set only
	// for a successful verifyOnly request.
	missing []bool
}

// endTxn is the event for an EndTxn request. The reply has the type endReply, or the type needsID
// if the machine first needs a new producer id.
type endTxn struct {
	id       string
	producer Producer
	commit   bool
	version  int16 // transaction version
	// newID is -1 at first. After a [needsID] reply, the caller sets it to an unused producer id
	// and submits the event again.
	newID int64
}

type endReply struct {
	err      *kerr.Error
	producer Producer // the id and epoch for the next transaction
}

// describe is the event for one transactional id in a DescribeTransactions request. The reply is
// the transaction's state.
type describe struct{ id string }

// list is the event for a ListTransactions request. The reply is a
// []kmsg.ListTransactionsResponseTransactionState.
type list struct{ filter filter }

// askRulings is the event by which a partition leader asks for the outcome of transactions whose
// markers it may have missed. The reply is a map[int]Ruling, keyed by index into askRulings.doubts.
// It omits producers that the coordinator does not know.
type askRulings struct{ doubts []Doubt }

// countOpen asks about the open transactions. The reply is an openReply.
type countOpen struct{}

type openReply struct {
	count    int
	oldestMs int64 // age of the oldest open transaction
}

// markersWritten is the event that a transaction's markers have been written to all its partitions,
// except deleted ones. The reply is nil.
type markersWritten struct {
	// markers must be the pointer that the state machine emitted, and not a copy. The pointer
	// identifies the transaction, because an earlier transaction may have had equal markers.
	markers   *Markers
	positions []Position // where the markers were written, as far as the leaders have reported it
}

func (*initProducer) event()   {}
func (*addPartitions) event()  {}
func (*endTxn) event()         {}
func (*describe) event()       {}
func (*list) event()           {}
func (*askRulings) event()     {}
func (*countOpen) event()      {}
func (*markersWritten) event() {}

// Markers are the markers to write at the end of one transaction.
type Markers struct {
	TransactionalID    string
	Producer           Producer
	Commit             bool
	TransactionVersion int16
	Partitions         []ident.TopicPartition
}

func described(id string) *kmsg.DescribeTransactionsResponseTransactionState {
	r := kmsg.NewDescribeTransactionsResponseTransactionState()
	r.TransactionalID = id
	return &r
}
