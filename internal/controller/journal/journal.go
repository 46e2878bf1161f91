// Package journal defines the interface between the controller, which decides what is written to the metadata log,
// and the engine that stores the log durably and ensures a single writer. The default engine is journal/raft;
// journal/zk stores the log in ZooKeeper. Only the node knows which one runs.
//
// A journal is a sequence of batches. Each record has an offset, each batch has the epoch of the leader that wrote
// it. Epochs never decrease. A batch is committed as a whole or not at all.
//
// The caller implements [Handler], starts the [Journal] with it, and must call Close.
package journal

import (
	"context"
	"errors"
	"iter"
	"time"
)

var (
	// ErrNotLeader is returned by an append if this node is not the leader in that epoch, or no longer is.
	ErrNotLeader = errors.New("not the leader of the metadata log")
	// ErrUnexpectedOffset is returned by an append at another offset than the end of the log. The writer must start
	// again from the committed state.
	ErrUnexpectedOffset = errors.New("not the end of the metadata log")
	// ErrTooLarge is returned for a batch larger than MaxBatchBytes.
	ErrTooLarge = errors.New("metadata batch is too large")
	// ErrCorrupt is wrapped if data that was durable is damaged. The text names the file and the offset.
	ErrCorrupt = errors.New("metadata log is corrupt")
	// ErrClosed is returned after Close.
	ErrClosed = errors.New("metadata log is closed")
)

// MaxBatchBytes is the maximum size of a batch, as in Kafka's quorum.
const MaxBatchBytes = 8 << 20

// Batch is one committed batch.
type Batch struct {
	Offset      int64 // of the first record
	LastOffset  int64
	Epoch       int32
	TimestampMs int64    // time of the leader when it wrote the batch
	SizeBytes   int      // in the log
	Values      [][]byte // record values; empty for a control batch, which uses offsets too
}

// Snapshot is the whole state at one offset.
type Snapshot struct {
	LastOffset  int64                    // last offset included in the snapshot
	Epoch       int32                    // epoch of that record
	TimestampMs int64                    // timestamp of that record
	Values      iter.Seq2[[]byte, error] // in Save, a value is valid only until the next one
}

// Handler receives the events of the log, in order and from a single goroutine of the journal. Its methods must not
// block for long and must not call Close. Only Follow may also come from another goroutine, while that of the journal waits for its disk.
type Handler interface {
	// Load replaces the whole state with a snapshot: at the start, or when this node has fallen behind the start of
	// the log. Values must be read before Load returns. An error stops the journal.
	Load(s Snapshot) error
	// Commit passes the next committed batches.
	Commit(batches []Batch) error
	// Lead says that this node may append in an epoch, starting at nextOffset. All earlier batches are committed and
	// were passed to Commit.
	Lead(epoch int32, nextOffset int64)
	// Follow says that this node may not append, or no longer. leader is -1 if there is none. Batches that were
	// appended but not passed to Commit may still be committed, or be lost. It waits for a running call of Append,
	// so the journal must hold no lock that Append needs.
	Follow(epoch int32, leader int32)
	// Fail says that the journal has stopped because of an error, for example of the disk. It is the last call.
	Fail(err error)
}

// Journal is one node's access to the metadata log.
type Journal interface {
	// Start starts to call h: first with the newest snapshot, if there is one, then with the batches committed after
	// it.
	Start(h Handler) error
	// Append adds a batch at the end of the log. It returns before the batch is durable; Commit reports that. offset
	// must be the one of Lead, or the end of the last append. The caller must not change values afterwards.
	Append(epoch int32, offset, timestampMs int64, values [][]byte) error
	// Campaign asks to become the leader now. The result is a call of Lead or Follow.
	Campaign()
	// Save stores a snapshot of the committed state up to s.LastOffset, and then deletes older parts of the log, as
	// the retention settings allow. If all nodes share one snapshot, only the leader can store it; others get
	// ErrNotLeader.
	Save(ctx context.Context, s Snapshot) error
	// Status returns the state of the log.
	Status() Status
	// Resign hands the leadership to the voter that has the most complete log. It returns when another node leads. It
	// does nothing if this node does not lead or there are no other voters.
	Resign(ctx context.Context) error
	// Close stops the calls to the handler and closes the files. Uncommitted batches may be lost.
	Close() error
}

// Status is the state of a journal.
type Status struct {
	Leader      int32 // -1 if unknown
	Epoch       int32
	Vote        int32 // whom a voter has voted for in this epoch; -1: nobody
	Voters      []int32
	StartOffset int64 // first offset in the log
	EndOffset   int64 // offset of the next record
	Committed   int64 // high watermark: first offset that is not committed
	Snapshot    int64 // end offset of the newest snapshot, 0 if there is none

	// LeaderCommitted is the last high watermark that a leader has told since this journal was opened; -1 until then. A leader counts
	// only if it has committed a batch of its own epoch, and has what this node knows to be committed. A node that has applied the log up
	// to it has current metadata.
	LeaderCommitted int64

	KRaftVersion int16 // 1: the voters are stored in the log (KIP-853)

	Votes bool   // this node is a voter, and takes part in elections now
	Stall *Stall // nil unless the journal has been waiting for its disk for an election timeout
}

// Stall is the state of a journal that waits for its disk. Its offsets and its epoch stand still meanwhile.
type Stall struct {
	Since  time.Time
	Leader int32 // the latest of which this node has heard, also in a later epoch; -1: none
}
