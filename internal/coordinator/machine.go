package coordinator

import (
	"errors"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
)

// Log is the partition that stores the state of a shard. Apart from transaction markers, only the shard writes to it.
type Log interface {
	// Append writes one or more record batches as the leader of leaderEpoch. It returns the offset of the last
	// record.
	Append(leaderEpoch int32, batch []byte) (lastOffset int64, err error)
	// AppendTransactional appends a batch of a producer's transaction. guard is what the partition returned when the
	// transaction's coordinator had agreed (KIP-890). If the error is a [Refused], nothing was written because of the
	// producer's state.
	AppendTransactional(leaderEpoch int32, batch []byte, guard uint64) (lastOffset int64, err error)
	// AppendMarker writes a transaction marker. It returns the same errors as AppendTransactional.
	AppendMarker(leaderEpoch int32, m Marker) (lastOffset int64, err error)
	// Committed returns the high watermark: the first offset that is not committed.
	Committed() int64
	// OnCommitted sets the function that is called with each new high watermark, in any goroutine and while locks are
	// held. f must not block. nil removes it.
	OnCommitted(f func(offset int64))
	// Read returns whole batches, starting with the one that contains from. It returns about maxBytes, or one batch
	// if that is larger. It also returns records that are not committed yet, and nothing at the end of the log.
	Read(from int64, maxBytes int) ([]byte, error)
	StartOffset() int64
	EndOffset() int64
}

// Record is one record of the log. A nil Value is a tombstone.
type Record struct {
	Key, Value []byte
	Headers    []record.Header
	// ProducerID and ProducerEpoch identify the transaction of the record. ProducerID is NoProducer outside
	// transactions.
	ProducerID    int64
	ProducerEpoch int16
}

// NoProducer is the producer id of a record outside transactions.
const NoProducer = -1

// Marker is a control batch that ends a transaction. The last two fields are only for the log. They are zero in a
// marker that was read from it.
type Marker struct {
	ProducerID         int64
	ProducerEpoch      int16
	Commit             bool
	CoordinatorEpoch   int32 // of the transaction's coordinator
	TransactionVersion int8  // KIP-1228
}

// Refused is an error of the log about one producer: its epoch is too old, or its transaction has ended. The shard
// continues.
type Refused struct{ Err error }

func (r Refused) Error() string { return r.Err.Error() }

// Unwrap returns the error of the log.
func (r Refused) Unwrap() error { return r.Err }

// Token identifies a request that waits for a reply. The zero Token means no request.
type Token uint64

// Reply is the answer to the request with the token To.
type Reply[R any] struct {
	To   Token
	Body R
	// Early sends the reply at once. Otherwise it waits until everything appended before it is committed, including
	// its own records. So no client acts on something that a failover can revert.
	Early bool
}

// Effects is the result of a decision: replies, and records that are appended in order, all or none.
type Effects[R any] struct {
	Records []Record
	Replies []Reply[R]
	// Outgoing is passed to Options.Outbox when everything decided so far is committed. If a shard is dropped before,
	// it is lost: a newly elected machine must send it again.
	Outgoing []R
	// Guard belongs to records of a transaction, see Log.AppendTransactional. They must all be from one producer.
	Guard uint64
	// Divisible allows the records to be appended in several batches if they do not fit into one. Then a failure may
	// leave only some of them in the log. It is meant for many tombstones.
	Divisible bool
	// Jobs are started at once, whether or not the records are committed.
	Jobs []Job
}

func (e *Effects[R]) reset() {
	clear(e.Records)
	clear(e.Replies)
	clear(e.Outgoing)
	clear(e.Jobs)
	*e = Effects[R]{Records: e.Records[:0], Replies: e.Replies[:0], Outgoing: e.Outgoing[:0], Jobs: e.Jobs[:0]}
}

// Start runs a job outside the event loop.
func (e *Effects[R]) Start(job Job) { e.Jobs = append(e.Jobs, job) }

// Send passes body to Options.Outbox when everything decided so far is committed.
func (e *Effects[R]) Send(body R) { e.Outgoing = append(e.Outgoing, body) }

// Append adds a record.
func (e *Effects[R]) Append(r Record) { e.Records = append(e.Records, r) }

// Reply answers a request when everything decided so far is committed.
func (e *Effects[R]) Reply(to Token, body R) {
	if to != 0 {
		e.Replies = append(e.Replies, Reply[R]{To: to, Body: body})
	}
}

// ReplyNow answers a request without waiting for uncommitted records.
func (e *Effects[R]) ReplyNow(to Token, body R) {
	if to != 0 {
		e.Replies = append(e.Replies, Reply[R]{To: to, Body: body, Early: true})
	}
}

// Machine is a replicated state machine. E are its events (requests), R its replies. All methods are called by one
// goroutine. Timers use the monotonic clock, and the timestamps in records the wall clock.
//
// Positions number the applied records and markers. They grow with each Apply and Mark. Committed(p) says that all
// positions up to and including p are committed.
type Machine[E, R any] interface {
	// Apply applies one record in log order, either of the last decision or during loading. The record's memory
	// belongs to the caller: the machine must copy what it keeps.
	Apply(position int64, r Record)
	// Mark ends a transaction.
	Mark(position int64, m Marker)
	Committed(position int64)
	// Elected ends loading. From now on the machine makes decisions.
	Elected(now clock.Time, out *Effects[R])
	// Decide handles one event. The shard applies the records in out before the next decision.
	Decide(token Token, event E, now clock.Time, out *Effects[R])
	// Deadline returns the monotonic time of the earliest timer. ok is false if there is none.
	Deadline() (at int64, ok bool)
	// Tick runs timers that are due: one call is one decision. If more are due, Deadline stays in the past.
	Tick(now clock.Time, out *Effects[R])
}

var (
	// ErrNotCoordinator means that this broker does not lead the partition, or no longer does.
	ErrNotCoordinator = errors.New("coordinator: not the coordinator of this partition")
	// ErrLoading means that the partition is being loaded. The client should retry soon.
	ErrLoading = errors.New("coordinator: loading")
	// ErrAppend means that the decision could not be written. The shard loads its state again.
	ErrAppend = errors.New("coordinator: append failed")
	// ErrTimeout means that the records were appended but not committed in time. They may be committed later.
	ErrTimeout = errors.New("coordinator: not committed in time")
)
