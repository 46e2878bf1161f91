package copier

import (
	"context"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/replica"
)

// Key identifies a partition of the source.
type Key struct {
	Topic     string
	TopicID   ident.UUID // TopicID is the topic's id at the source, or zero if it has none.
	Partition int32
}

// Source has the batches that are copied. Errors that are marked with request.Transient are shown
// only if they last.
type Source interface {
	// Locate returns the location of each key.
	Locate(ctx context.Context, keys []Key) []Location
	// Open begins to read from a server.
	Open(ctx context.Context, server int32) (Stream, error)
}

// Location says which server has a partition, or why none has.
type Location struct {
	Server int32
	Err    error
}

// Stream reads the partitions of one server. It remembers their positions between two reads. After
// an error it is closed.
type Stream interface {
	Read(ctx context.Context, req Request) (Response, error)
	// RoundTrip returns how long a read takes that has nothing to return and does not wait.
	RoundTrip() time.Duration
	Close()
}

// Request changes what a Stream reads, and asks for batches.
type Request struct {
	// Drop removes partitions. After that, Set adds partitions, or moves their positions. The
	// response has each partition that was added, even if it has no batch.
	Drop []Key
	Set  []Position
	// Look asks once for the offsets of partitions that are not read.
	Look []Key
	// MaxBytes limits the batches of all partitions, and PartitionBytes those of each one in Set.
	// The first batch may exceed both.
	MaxBytes, PartitionBytes int
	// Wait is how long the server may wait for a batch.
	Wait time.Duration
}

// Position is where the reading of a partition goes on.
type Position struct {
	Key
	Offset int64
	// LastEpoch is the source's leader epoch in the batch before Offset, or -1.
	LastEpoch int32
}

// Response has the partitions about which there is news.
type Response struct {
	Parts []Part
	// ChecksEpochs is set if the source compares Position.LastEpoch with its log.
	ChecksEpochs bool
	// Pause is how long the source wants to be left alone.
	Pause time.Duration
	// Release, if not nil, lets the Stream reuse the memory of the batches.
	Release func()
}

// Part is the news about one partition.
type Part struct {
	Key
	// Batches begin with the batch that contains the position, or with the next one. The last batch
	// may be cut off. The copier modifies them.
	Batches []byte
	// Start, Stable and End are the log start offset, the last stable offset and the high
	// watermark.
	Start, Stable, End int64
	// IsOutOfRange is set if the log does not have the position.
	IsOutOfRange bool
	// IsDiverged is set if the log does not have LastEpoch just before the position. The logs are
	// then the same at most up to the offset EpochEnd.
	IsDiverged bool
	EpochEnd   int64
	Err        error
}

// Target is a partition that this broker leads. [replica.MirrorTarget] documents the methods.
type Target interface {
	Position() (replica.MirrorPosition, error)
	BatchAt(offset int64) (record.Batch, error)
	Append(batches []byte) error
	AbortOpen(below int64) error
	RaiseStart(offset int64) error
}
