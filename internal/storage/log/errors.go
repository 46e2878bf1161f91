package log

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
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

	// ErrOutOfOrderSequence: a sequence number that does not follow the producer's last, and is not one of its last five batches
	// (OUT_OF_ORDER_SEQUENCE_NUMBER). As in Apache Kafka, a producer that nothing is known of may start with any number.
	ErrOutOfOrderSequence = errors.New("out of order sequence number")

	// ErrInvalidProducerEpoch: a producer that has been replaced by a newer one (INVALID_PRODUCER_EPOCH).
	ErrInvalidProducerEpoch = errors.New("invalid producer epoch")

	// ErrInvalidTxnState: a batch outside the producer's open transaction (INVALID_TXN_STATE).
	ErrInvalidTxnState = errors.New("invalid transaction state")

	// ErrCoordinatorFenced: a marker of a coordinator that has been replaced (TRANSACTION_COORDINATOR_FENCED).
	ErrCoordinatorFenced = errors.New("transaction coordinator fenced")

	// ErrUnexpectedOffset: batches for a follower start below its log end, a future log does not end where its log does, or a log
	// does not end where AppendAt expects it to.
	ErrUnexpectedOffset = errors.New("unexpected offset")

	// ErrDirOffline: the log directory failed and is not used until a restart (KAFKA_STORAGE_ERROR).
	ErrDirOffline = errors.New("log directory offline")

	// errOutOfService: a log failed, but not its directory. For callers it is an ErrDirOffline.
	errOutOfService error = outOfService{}

	// ErrNoSpace: the disk is full. Reads continue, and a later write may succeed (KAFKA_STORAGE_ERROR, retriable).
	ErrNoSpace = errors.New("no space left on the log directory's disk")

	// ErrTooManyFiles: the process has reached its limit of open files. A later try may succeed (KAFKA_STORAGE_ERROR,
	// retriable).
	ErrTooManyFiles = errors.New("too many open files; raise the limit (ulimit -n, LimitNOFILE)")

	// ErrBusy: the system lacks memory, or another temporary resource, for disk access. A later try may succeed
	// (KAFKA_STORAGE_ERROR, retriable).
	ErrBusy = errors.New("a file is in use, or the system is out of memory for disk accesses")

	// ErrClosed: the log was closed or deleted (NOT_LEADER_OR_FOLLOWER).
	ErrClosed = errors.New("log closed")

	// ErrLocked: another process uses the log directory.
	ErrLocked = errors.New("log directory in use")

	// ErrExists: the partition already has a log on this node.
	ErrExists = errors.New("log exists")

	// ErrNotFound: the partition has no log on this node.
	ErrNotFound = errors.New("no such log")

	// ErrInconsistent: a directory belongs to another cluster, node or topic.
	ErrInconsistent = errors.New("inconsistent metadata")
)

type outOfService struct{}

func (outOfService) Error() string        { return "log out of service" }
func (outOfService) Is(target error) bool { return target == ErrDirOffline }

// There are two kinds of errors from the operating system. Temporary ones: the disk or a quota is full, no descriptor or no
// memory is free. Then the operation fails, the log stays in use, and somebody tries again. All others, above all EIO and
// EROFS, mean that the disk is broken: its log directory goes offline, so that the controller elects leaders on other brokers.

// retriable returns a temporary error in the form for callers; nil if err is not temporary.
func retriable(err error) error {
	var as error
	switch {
	case isNoSpace(err):
		as = ErrNoSpace
	case isTooManyFiles(err):
		as = ErrTooManyFiles
	case isBusy(err):
		as = ErrBusy
	default:
		return nil
	}
	if errors.Is(err, as) {
		return err
	}
	return fmt.Errorf("%w: %w", as, err)
}

// Retriable reports whether an operation that failed with err may succeed later without a repair.
func Retriable(err error) bool { return retriable(err) != nil }

// isShortage reports whether the process lacks descriptors or memory. A start then fails: it must not take a good disk offline.
func isShortage(err error) bool { return isTooManyFiles(err) || isBusy(err) }

// retryTimeout is how long retryBriefly tries again.
const retryTimeout = 5 * time.Second

// retryBriefly repeats an operation that fails with a temporary error. It is for operations that must not stop half way, or
// that somebody waits for.
func retryBriefly(do func() error) error {
	err := do()
	for pause, waited := 5*time.Millisecond, time.Duration(0); retriable(err) != nil && waited < retryTimeout; pause *= 2 {
		time.Sleep(pause)
		waited += pause
		err = do()
	}
	return err
}

// syncError is a failed fsync of a file. It is never temporary, whatever the reason: Linux may have dropped the data that it
// could not write, and the next fsync would succeed without it.
type syncError struct{ error }

func (e *syncError) Unwrap() error { return e.error }

func isSyncError(err error) bool {
	var failed *syncError
	return errors.As(err, &failed)
}

// syncOpen syncs an open file. Error: a *syncError.
func syncOpen(f vfs.File) error {
	if err := f.Sync(); err != nil {
		return &syncError{err}
	}
	return nil
}

// isNoSpace reports whether the disk or a quota is full.
func isNoSpace(err error) bool {
	return (errors.Is(err, syscall.ENOSPC) || errors.Is(err, vfs.ErrNoSpace) || errors.Is(err, ErrNoSpace) || isQuota(err)) && !isSyncError(err)
}

// isBusy reports whether the system could not start the operation. That says nothing about the disk.
func isBusy(err error) bool {
	busy := errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EINTR) || errors.Is(err, ErrBusy)
	return (busy || vfs.IsInUse(err)) && !isSyncError(err)
}

// isTooManyFiles reports whether the process, or the machine, has no free descriptor. That says nothing about the disk.
func isTooManyFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, ErrTooManyFiles)
}

// isDiskFailure reports whether the disk is broken. Temporary errors and wrong contents of a file are no disk failure.
func isDiskFailure(err error) bool {
	var path *fs.PathError
	var errno syscall.Errno
	if retriable(err) != nil {
		return false
	}
	return errors.As(err, &path) || errors.As(err, &errno) || errors.Is(err, vfs.ErrFault)
}

// mayConcernOneLog reports whether an error of the system is about a name or a file, and not about the disk. If the log
// directory still works, only the log with that file has failed.
func mayConcernOneLog(err error) bool {
	for _, target := range [...]error{fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, syscall.ENAMETOOLONG, syscall.ENOTDIR, syscall.EISDIR,
		syscall.ELOOP, syscall.EFBIG, syscall.EMLINK, syscall.EXDEV} {
		if errors.Is(err, target) {
			return !isSyncError(err)
		}
	}
	return vfs.IsBadName(err) && !isSyncError(err)
}

// corrupt returns an ErrCorrupt about a place in a file.
func corrupt(path string, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrCorrupt, path, fmt.Sprintf(format, args...))
}

// errBroken is an error in the code of this package.
var errBroken = errors.New("broken invariant")
