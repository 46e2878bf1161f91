package coordinator

import (
	"errors"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/record"
)

// Log is the partition that stores the state of a shard. Apart from transaction markers, only the
// shard writes to it.
type Log interface {
	// Append writes one or more record batches as the leader of leaderEpoch. It returns the offset
	// of the last record.
	Append(leaderEpoch int32, batch []byte) (lastOffset int64, err error)
	// AppendTransactional appends a batch that belongs to a producer's transaction. guard is the
	// partition's token which proves that the transaction coordinator has verified the transaction
	// (KIP-890). A [Refused] error means that the producer's state forbids the batch, and that
	// nothing was written.
	AppendTransactional(leaderEpoch int32, batch []byte, guard uint64) (lastOffset int64, err error)
	// AppendMarker writes a transaction marker. It returns the same errors as AppendTransactional.
	AppendMarker(leaderEpoch int32, m Marker) (lastOffset int64, err error)
	// Committed returns the high watermark: the first offset that is not committed.
	Committed() int64
	// OnCommitted registers f to be called with each new high watermark, replacing any earlier
	// function. A nil f unregisters it. f may be called from any goroutine and under locks, so it
	// must not block.
	OnCommitted(f func(offset int64))
	// Read returns whole batches, starting with the one that contains from. It returns about
	// maxBytes, or one batch if that is larger. It also returns records that are not committed yet,
	// and nothing at the end of the log.
	Read(from int64, maxBytes int) ([]byte, error)
	StartOffset() int64
	EndOffset() int64
}

// Record is one record of the log. A nil Value is a tombstone.
type Record struct {
	Key, Value []byte
	Headers    []record.Header
	// ProducerID and ProducerEpoch identify the transaction of the record. ProducerID is NoProducer
	// outside transactions.
	ProducerID    int64
	ProducerEpoch int16
	// LeaderEpoch is that of the record's batch. The shard sets it when it applies the record.
	LeaderEpoch int32
}

// NoProducer is the producer id of a record outside transactions.
const NoProducer = -1

// Marker is a control batch that ends a transaction. CoordinatorEpoch and TransactionVersion are
// only used to write the marker, and are zero in a replayed marker.
type Marker struct {
	ProducerID       int64
	ProducerEpoch    int16
	Commit           bool
	CoordinatorEpoch int32 // epoch of the transaction coordinator that sent the marker
	// TransactionVersion determines how strictly the log validates ProducerEpoch (KIP-1228).
	TransactionVersion int8
}

// Refused wraps an append error that concerns only one producer: its epoch is too old, or its
// transaction has ended. Unlike other append errors, it does not make the shard reload.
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
	// Early sends the reply at once. By default a reply waits until the records of its own event
	// and of all earlier events are committed, so that no client acts on state that a failover can
	// revert.
	Early bool
}

// Effects is the output of a machine for one event or timer: mainly records to append and replies
// to send. The records are appended in order and, unless Divisible is set, atomically.
type Effects[R any] struct {
	Records []Record
	Replies []Reply[R]
	// Outgoing lists messages for [Options.Outbox]. They are sent when all records that the machine
	// has produced so far are committed. They are lost if the partition is reloaded or changes its
	// leader before then, so [Machine.Elected] must send them again.
	Outgoing []R
	// Guard is used if Records belong to a transaction. It proves to the log that the transaction
	// was verified (KIP-890). All Records must then be from the same producer.
	Guard uint64
	// Divisible allows Records to be split over several batches, for example if they are many
	// tombstones. A failure may then leave only a prefix of Records in the log.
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

// Start asks the shard to run job in the background, outside the event loop.
func (e *Effects[R]) Start(job Job) { e.Jobs = append(e.Jobs, job) }

// Send passes body to Options.Outbox as soon as all records that the machine has produced so far
// are committed.
func (e *Effects[R]) Send(body R) { e.Outgoing = append(e.Outgoing, body) }

// Append adds r to the records that the shard appends to the log.
func (e *Effects[R]) Append(r Record) { e.Records = append(e.Records, r) }

// Reply answers a request as soon as all records that the machine has produced so far are
// committed.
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

// Machine is a replicated state machine with events of type E and replies of type R. All methods
// are called from one goroutine. Timers use the monotonic clock, and timestamps in records use the
// wall clock.
//
// A position is the sequence number of a record or marker: each call of Apply or Mark gets a higher
// position. Machines use positions instead of offsets, because a record is applied before the log
// assigns its offset.
type Machine[E, R any] interface {
	// Apply applies one record to the machine's state. Either the machine itself has just produced
	// the record, or the log is being loaded. Records arrive in log order. The caller owns the
	// record's memory, so the machine must copy any bytes that it keeps.
	Apply(position int64, r Record)
	// Mark applies a marker, which commits or aborts a producer's transaction.
	Mark(position int64, m Marker)
	// Committed notifies the machine that all positions up to and including position are committed.
	Committed(position int64)
	// Elected is called once, after the log is loaded and before the first Decide or Tick.
	Elected(now clock.Time, out *Effects[R])
	// Decide handles one event. The shard applies the records in out before the next decision.
	Decide(token Token, event E, now clock.Time, out *Effects[R])
	// Deadline returns the monotonic time of the earliest timer. ok is false if there is none.
	Deadline() (at int64, ok bool)
	// Tick handles one timer that is due. If further timers are due, Deadline must keep returning a
	// time in the past, so that the shard calls Tick again.
	Tick(now clock.Time, out *Effects[R])
}

// FailureListener is an optional interface of a [Machine] that writes records on its own as soon as
// it is loaded. Each failed append makes the shard load again. So with a full disk or too few
// replicas, these records would keep the shard from answering even the requests that only read.
type FailureListener interface {
	// AppendHasFailed is called before Elected if the shard's last append has failed.
	AppendHasFailed()
}

var (
	// ErrNotCoordinator means that this broker does not lead the partition, or no longer does.
	ErrNotCoordinator = errors.New("coordinator: not the coordinator of this partition")
	// ErrLoading means that the partition is being loaded. The client should retry soon.
	ErrLoading = errors.New("coordinator: loading")
	// ErrAppend means that the machine's records could not be appended to the log. The shard then
	// reloads its state from the log.
	ErrAppend = errors.New("coordinator: append failed")
	// ErrTimeout means that the records were appended but not committed in time. They may be
	// committed later.
	ErrTimeout = errors.New("coordinator: not committed in time")
)
