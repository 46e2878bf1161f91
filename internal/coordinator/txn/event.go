package txn

import (
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Event is an event for the machine of one partition: a request, or the notice that the markers of
// a transaction are written.
type Event interface{ event() }

// Reply is an output of the machine: either the reply to an Event, or a *Markers that must be sent
// to partition leaders.
type Reply any

// initProducer is an InitProducerId with a transactional id. The reply is an initReply or needsID.
type initProducer struct {
	id        string
	timeoutMs int32
	expected  *Producer // the id and epoch that the producer claims (KIP-360); nil for a new producer
	newID     int64     // an unused producer id, or -1 until the machine has replied with needsID
}

// needsID is the machine's reply when it needs a new producer id, which only the controller can
// assign. The caller must get an id, and submit the event again with that id.
type needsID struct{}

type initReply struct {
	err      *kerr.Error
	producer Producer
}

// addPartitions is an AddPartitionsToTxn or AddOffsetsToTxn. The reply is an addReply.
type addPartitions struct {
	id         string
	producer   Producer
	partitions []ident.TopicPartition
	verifyOnly bool
	mayWait    bool  // the request may wait for the markers of the previous transaction
	version    int16 // transaction version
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
	newID    int64 // an unused producer id, or -1 until the machine has replied with needsID
}

type endReply struct {
	err      *kerr.Error
	producer Producer // the id and epoch for the next transaction
}

// describe is a DescribeTransactions for one id. The reply is its state.
type describe struct{ id string }

// list is a ListTransactions. The reply is a []kmsg.ListTransactionsResponseTransactionState.
type list struct{ filter filter }

// askRulings asks for the outcome of transactions that are still open in a partition, because the
// partition's leader may have missed their markers. The reply is a map[int]Ruling, whose keys are
// indexes into the doubts field. It omits producers that the machine does not know.
type askRulings struct{ doubts []Doubt }

// countOpen asks about the open transactions. The reply is an openReply.
type countOpen struct{}

type openReply struct {
	count    int
	oldestMs int64 // age of the oldest open transaction
}

// markersWritten says that each partition of a transaction has its marker or is deleted. The reply
// is nil.
type markersWritten struct {
	// markers must be the same pointer that the machine emitted. Comparing values would not do,
	// because an earlier transaction may have had equal markers.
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
