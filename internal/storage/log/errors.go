package log

import (
	"errors"

	"gregor/internal/protocol/record"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/producer"
)

// Test for these errors with errors.Is; returned errors wrap them with the path, the offset and
// advice. The names in parentheses are the Kafka error codes that clients get.
var (
	// ErrOffsetOutOfRange means that the offset is below the log start or above the end
	// (OFFSET_OUT_OF_RANGE).
	ErrOffsetOutOfRange = errors.New("offset out of range")

	// ErrNotLocal means that the offset is in the log, but only the remote tier has it. A follower
	// gets OFFSET_MOVED_TO_TIERED_STORAGE.
	ErrNotLocal = errors.New("offset is in the remote tier")

	// ErrCorrupt means that a checksum or a length is wrong, in a request (CORRUPT_MESSAGE) or in a
	// file.
	ErrCorrupt = record.ErrCorrupt

	// ErrTooLarge means that a batch is larger than max.message.bytes (MESSAGE_TOO_LARGE).
	ErrTooLarge = record.ErrTooLarge

	// ErrTooLargeForSegment means that the batches of one append do not fit one segment
	// (RECORD_LIST_TOO_LARGE).
	ErrTooLargeForSegment = errors.New("batches larger than a segment")

	// ErrInvalidRecord means that a batch breaks a rule of the format or of the topic
	// (INVALID_RECORD).
	ErrInvalidRecord = record.ErrInvalidRecord

	// ErrInvalidTimestamp means that a timestamp is outside message.timestamp.before.max.ms or
	// after.max.ms (INVALID_TIMESTAMP).
	ErrInvalidTimestamp = record.ErrInvalidTimestamp

	// These errors are documented in the packages that detect them.
	ErrNoSpace              = logio.ErrNoSpace
	ErrTooManyFiles         = logio.ErrTooManyFiles
	ErrOutOfOrderSequence   = producer.ErrOutOfOrderSequence
	ErrInvalidProducerEpoch = producer.ErrInvalidProducerEpoch
	ErrInvalidTxnState      = producer.ErrInvalidTxnState
	ErrCoordinatorFenced    = producer.ErrCoordinatorFenced

	// ErrUnexpectedOffset means one of the following:
	//   - Fetched batches start below the end of the follower's log.
	//   - In a move between log directories, the new log lacks offsets of the current log.
	//   - The log does not end at the offset passed to AppendAt.
	ErrUnexpectedOffset = errors.New("unexpected offset")

	// ErrDirOffline means that the log directory failed and is not used until a restart
	// (KAFKA_STORAGE_ERROR).
	ErrDirOffline = errors.New("log directory offline")

	// errOutOfService means that one log has failed while its directory still works. errors.Is
	// treats it as ErrDirOffline, so clients get the same error code.
	errOutOfService error = outOfService{}

	// ErrClosed means that the log was closed or deleted (NOT_LEADER_OR_FOLLOWER).
	ErrClosed = errors.New("log closed")
)

type outOfService struct{}

func (outOfService) Error() string { return "log out of service" }

func (outOfService) Is(target error) bool { return target == ErrDirOffline }

// ErrBroken reports a violated invariant, which is a bug in this package.
var ErrBroken = errors.New("broken invariant")

// ErrNoLog means that a log that must exist has no directory, or no segments.
var ErrNoLog = errors.New("the files of the log were removed")
