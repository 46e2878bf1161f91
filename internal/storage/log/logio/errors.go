package logio

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/vfs"
	"gregor/internal/protocol/record"
)

var (
	// ErrNoSpace means that the disk is full. Reads continue, and a later write may succeed
	// (KAFKA_STORAGE_ERROR, retriable).
	ErrNoSpace = errors.New("no space left on the log directory's disk")
	// ErrTooManyFiles means that the process has reached its limit of open files. A later try may
	// succeed (KAFKA_STORAGE_ERROR, retriable).
	ErrTooManyFiles = errors.New("too many open files; raise the limit (ulimit -n, LimitNOFILE)")
	// ErrBusy means that the system lacks memory, or another temporary resource, for disk access. A
	// later try may succeed (KAFKA_STORAGE_ERROR, retriable).
	ErrBusy = errors.New("a file is in use, or the system is out of memory for disk accesses")
)

// AsRetriable wraps a temporary error in ErrNoSpace, ErrTooManyFiles or ErrBusy. It returns nil for
// any other error.
func AsRetriable(err error) error {
	var as error
	switch {
	case IsNoSpace(err):
		as = ErrNoSpace
	case IsTooManyFiles(err):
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
func Retriable(err error) bool { return AsRetriable(err) != nil }

// IsShortage reports whether the process lacks descriptors or memory. During startup such an error
// must fail the start, instead of taking a healthy disk offline.
func IsShortage(err error) bool { return IsTooManyFiles(err) || isBusy(err) }

// RetryTimeout is how long RetryBriefly keeps retrying.
const RetryTimeout = 5 * time.Second

// RetryBriefly calls do, and retries temporary errors for about RetryTimeout. Use it for operations
// that must not stop halfway, or that a client is waiting for.
func RetryBriefly(do func() error) error {
	err := do()
	pauses := backoff.Backoff{First: 5 * time.Millisecond, Max: RetryTimeout}
	for waited := time.Duration(0); Retriable(err) && waited < RetryTimeout; {
		pause := pauses.Next()
		time.Sleep(pause)
		waited += pause
		err = do()
	}
	return err
}

// syncError is a failed fsync of a file. It is never temporary, whatever the reason: Linux may have
// dropped the data that it could not write, and the next fsync would succeed without it.
type syncError struct{ error }

func (e *syncError) Unwrap() error { return e.error }

// SyncFailure marks an error as a failed fsync, which is never retriable.
func SyncFailure(err error) error { return &syncError{err} }

func isSyncError(err error) bool {
	var failed *syncError
	return errors.As(err, &failed)
}

// SyncOpen syncs an open file, and marks a failure as not retriable.
func SyncOpen(f vfs.File) error {
	if err := f.Sync(); err != nil {
		return SyncFailure(err)
	}
	return nil
}

// IsNoSpace is like IsDiskFull, but also matches ErrNoSpace, and excludes a failed fsync.
func IsNoSpace(err error) bool {
	return (IsDiskFull(err) || errors.Is(err, ErrNoSpace)) && !isSyncError(err)
}

// isBusy reports whether an operation failed for lack of memory, was interrupted, or found its file
// in use. None of these is a disk failure.
func isBusy(err error) bool {
	busy := errors.Is(err, syscall.ENOMEM) || errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.EINTR) || errors.Is(err, ErrBusy)
	return (busy || vfs.IsInUse(err)) && !isSyncError(err)
}

// IsTooManyFiles reports whether the process or the machine has run out of file descriptors.
func IsTooManyFiles(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) || errors.Is(err, ErrTooManyFiles)
}

// IsDiskFailure reports whether err is a permanent error of the file system. It is false for
// temporary errors and for invalid file content.
func IsDiskFailure(err error) bool {
	var path *fs.PathError
	var errno syscall.Errno
	if Retriable(err) {
		return false
	}
	return errors.As(err, &path) || errors.As(err, &errno) || errors.Is(err, vfs.ErrFault)
}

// MayConcernOneLog reports whether an OS error is specific to one path, as ENOENT or EACCES is, and
// does not indicate a failed disk. If the log directory still works, only the log with that file
// has failed.
func MayConcernOneLog(err error) bool {
	for _, target := range [...]error{fs.ErrNotExist, fs.ErrExist, fs.ErrPermission, syscall.ENAMETOOLONG, syscall.ENOTDIR, syscall.EISDIR,
		syscall.ELOOP, syscall.EFBIG, syscall.EMLINK, syscall.EXDEV} {
		if errors.Is(err, target) {
			return !isSyncError(err)
		}
	}
	return vfs.IsBadName(err) && !isSyncError(err)
}

// Corruptf returns an error that wraps record.ErrCorrupt, and names the file at path.
func Corruptf(path string, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", record.ErrCorrupt, path, fmt.Sprintf(format, args...))
}

// IsDiskFull reports whether a file system has refused an operation for lack of space or quota.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, vfs.ErrNoSpace) || isQuota(err)
}
