package log

import (
	"errors"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// The errors of this package, for errors.Is. Returned errors wrap them with the directory or file, the offset and what to do.
// The comments name Kafka's error code for clients.
var (
	// ErrOffsetOutOfRange: the offset is below the log start or above the end (OFFSET_OUT_OF_RANGE).
	ErrOffsetOutOfRange = errors.New("offset out of range")

	// ErrNotLocal: the offset is in the log, but only the remote tier has it (for a follower OFFSET_MOVED_TO_TIERED_STORAGE).
	ErrNotLocal = errors.New("offset is in the remote tier")

	// ErrCorrupt: a checksum or a length is wrong, in a request (CORRUPT_MESSAGE) or in a file.
	ErrCorrupt = record.ErrCorrupt

	// ErrTooLarge: a batch is larger than max.message.bytes (MESSAGE_TOO_LARGE).
	ErrTooLarge = record.ErrTooLarge

	// ErrTooLargeForSegment: the batches of one append do not fit one segment (RECORD_LIST_TOO_LARGE).
	ErrTooLargeForSegment = errors.New("batches larger than a segment")

	// ErrInvalidRecord: a batch breaks a rule of the format or of the topic (INVALID_RECORD).
	ErrInvalidRecord = record.ErrInvalidRecord

	// ErrInvalidTimestamp: a timestamp is outside message.timestamp.before.max.ms or after.max.ms (INVALID_TIMESTAMP).
	ErrInvalidTimestamp = record.ErrInvalidTimestamp

	// These errors are documented in the packages that detect them.
	ErrNoSpace              = logio.ErrNoSpace
	ErrTooManyFiles         = logio.ErrTooManyFiles
	ErrOutOfOrderSequence   = producer.ErrOutOfOrderSequence
	ErrInvalidProducerEpoch = producer.ErrInvalidProducerEpoch
	ErrInvalidTxnState      = producer.ErrInvalidTxnState
	ErrCoordinatorFenced    = producer.ErrCoordinatorFenced

	// ErrUnexpectedOffset: batches for a follower start below its log end, a future log does not end where its log does, or a log
	// does not end where AppendAt expects it to.
	ErrUnexpectedOffset = errors.New("unexpected offset")

	// ErrDirOffline: the log directory failed and is not used until a restart (KAFKA_STORAGE_ERROR).
	ErrDirOffline = errors.New("log directory offline")

	// errOutOfService: a log failed, but not its directory. For callers it is an ErrDirOffline.
	errOutOfService error = outOfService{}

	// ErrClosed: the log was closed or deleted (NOT_LEADER_OR_FOLLOWER).
	ErrClosed = errors.New("log closed")
)

type outOfService struct{}

func (outOfService) Error() string { return "log out of service" }

func (outOfService) Is(target error) bool { return target == ErrDirOffline }

// ErrBroken is an error in the code of this package.
var ErrBroken = errors.New("broken invariant")

// ErrNoLog: a log that must exist has no directory, or no segments.
var ErrNoLog = errors.New("the files of the log were removed")
