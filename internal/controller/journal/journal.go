// Package journal defines the interface between the controller, which decides what is written to
// the metadata log, and the engine that stores the log durably and ensures a single writer. The
// default engine is journal/raft; journal/zk stores the log in ZooKeeper. The controller does not
// know which engine runs.
//
// A journal is a sequence of batches. Each record has an offset, and each batch carries the epoch
// of the leader that wrote it. Epochs never decrease. A batch is committed as a whole or not at
// all, and all nodes see the same committed batches in the same order. A voter is a node that takes
// part in elections and commits. An observer only follows the committed log.
//
// The caller implements [Handler], starts the [Journal] with it, and must call Close. It may append
// only between a call of Lead and the next call of Follow, and must not acknowledge a change before
// Commit has delivered its batch.
package journal

import (
	"context"
	"errors"
	"iter"
	"time"
)

var (
	// ErrNotLeader is returned by Append if this node is not, or is no longer, the leader of the
	// given epoch.
	ErrNotLeader = errors.New("not the leader of the metadata log")
	// ErrUnexpectedOffset is returned by Append if the offset is not the end of the log. The writer
	// must restart from the committed state.
	ErrUnexpectedOffset = errors.New("not the end of the metadata log")
	// ErrTooLarge is returned for a batch larger than MaxBatchBytes.
	ErrTooLarge = errors.New("metadata batch is too large")
	// ErrCorrupt is wrapped by errors that report damage to synced data. Their text names the file
	// and the offset.
	ErrCorrupt = errors.New("metadata log is corrupt")
	// ErrClosed is returned after Close.
	ErrClosed = errors.New("metadata log is closed")
)

// MaxBatchBytes is the maximum size of a batch, as in Kafka's quorum.
const MaxBatchBytes = 8 << 20

// Batch is one committed batch.
type Batch struct {
	// Offset is the offset of the batch's first record.
	Offset     int64
	LastOffset int64
	Epoch      int32
	// TimestampMs is the leader's wall-clock time when it wrote the batch.
	TimestampMs int64
	// SizeBytes is the size of the encoded batch in the log.
	SizeBytes int
	// Values contains the record values. It is empty for a control batch, although control records
	// occupy offsets.
	Values [][]byte
}

// Snapshot is the complete cluster metadata as of one offset of the metadata log.
type Snapshot struct {
	// LastOffset, Epoch and TimestampMs describe the last log record that the snapshot includes.
	LastOffset  int64
	Epoch       int32
	TimestampMs int64
	// Values yields the snapshot's records. In a snapshot passed to Save, each value is valid only
	// until the next iteration.
	Values iter.Seq2[[]byte, error]
}

// Handler receives the events of the log, in order and from a single goroutine of the journal. The
// exception is Follow, which another goroutine may call while the journal is blocked on its disk.
// The methods must not block for long and must not call Close.
type Handler interface {
	// Load replaces the handler's state with a snapshot. It is called at startup, and when this
	// node needs records that were already deleted from the log. It must read s.Values before it
	// returns. An error stops the journal.
	Load(s Snapshot) error
	// Commit delivers the next committed batches. An error stops the journal.
	Commit(batches []Batch) error
	// Lead notifies the handler that this node may append in the given epoch, starting at
	// nextOffset. All earlier batches are committed and were passed to Commit.
	Lead(epoch int32, nextOffset int64)
	// Follow notifies the handler that this node may not append. The leader argument is -1 if no
	// leader is known. Batches that were appended but not passed to Commit may still be committed,
	// or may be lost.
	//
	// If the handler is inside a call of Append, Follow waits for that call to return. So the
	// journal must not hold a lock that Append needs when it calls Follow.
	Follow(epoch int32, leader int32)
	// Fail notifies the handler that an error, such as a disk failure, has stopped the journal. No
	// further calls follow.
	Fail(err error)
}

// Journal is one node's access to the metadata log.
type Journal interface {
	// Start begins delivering events to h: first the newest snapshot, if there is one, and then the
	// batches committed after it.
	Start(h Handler) error
	// Append adds a batch at the end of the log. It does not wait for the batch to be committed;
	// Handler.Commit reports the commit. offset must be the offset passed to Handler.Lead, or the
	// end of the previous append. The caller must not modify values afterwards.
	Append(epoch int32, offset, timestampMs int64, values [][]byte) error
	// Campaign makes this node try to become the leader now. The outcome is reported through
	// Handler.Lead or Handler.Follow.
	Campaign()
	// Save stores a snapshot of the committed state up to s.LastOffset, and then deletes older
	// parts of the log, as the retention settings allow. In ZooKeeper mode all nodes share one
	// snapshot. Only the leader can store it, and other nodes get ErrNotLeader.
	Save(ctx context.Context, s Snapshot) error
	// Status returns the current leader, epoch and offsets of the log.
	Status() Status
	// Resign hands the leadership to the voter that has the most complete log. It returns when
	// another node leads. It does nothing if this node does not lead or there are no other voters.
	Resign(ctx context.Context) error
	// Close stops the calls to the handler and closes the files. Uncommitted batches may be lost.
	Close() error
}

// Status is the state of a journal.
type Status struct {
	Leader int32 // Leader is -1 if no leader is known.
	Epoch  int32
	// Vote is the node that this voter has voted for in Epoch, or -1 if it has not voted.
	Vote        int32
	Voters      []int32
	StartOffset int64 // StartOffset is the first offset in the log.
	EndOffset   int64 // EndOffset is the offset of the next record.
	Committed   int64 // Committed is the high watermark: the first uncommitted offset.
	Snapshot    int64 // Snapshot is the end offset of the newest snapshot, or 0.

	// LeaderCommitted is the latest high watermark that a leader has reported since this journal
	// was opened, or -1 before the first report. A report counts only if the leader has committed a
	// batch of its own epoch, and has every batch that this node knows to be committed. A node that
	// has applied the log up to LeaderCommitted has current metadata.
	LeaderCommitted int64

	// KRaftVersion is 1 if the voters are stored in the log (KIP-853), and 0 if they are
	// configured.
	KRaftVersion int16

	// Votes is true if this node is a voter and currently takes part in elections.
	Votes bool
	// Stall is nil unless the journal has been blocked on its disk for at least an election
	// timeout.
	Stall *Stall
}

// Stall describes a journal that is blocked on its disk. The offsets and the epoch in Status do not
// advance during a stall.
type Stall struct {
	Since time.Time
	// Leader is the most recent leader that this node has heard from, or -1. Its epoch may be later
	// than Status.Epoch.
	Leader int32
}
