package storage

import (
	"errors"
	"fmt"
)

var (
	// ErrDamaged is wrapped if a part of a log is invalid but valid transactions follow.
	ErrDamaged = errors.New("transaction log is damaged")

	// ErrMissing is wrapped if transactions are missing between the snapshot and the log, or
	// between two logs.
	ErrMissing = errors.New("transactions are missing")

	// ErrSnapshot is wrapped if a snapshot is invalid.
	ErrSnapshot = errors.New("invalid snapshot")

	// ErrNoSnapshot is wrapped if there are logs but no snapshot to which they can be applied.
	ErrNoSnapshot = errors.New("no usable snapshot")

	// ErrClosed is returned to waiting callers when the storage is closed.
	ErrClosed = errors.New("storage is closed")
)

// damaged returns an ErrDamaged error that states the position of the damage and how to recover.
func damaged(path string, at int64, why string, nextAt, nextZxid int64) error {
	return fmt.Errorf("%w: %s at byte %d: %s, but transaction 0x%x follows at byte %d. Restore the file from a backup; "+
		"or, to give up all transactions from there on, run truncate -s %d %s and remove later logs",
		ErrDamaged, path, at, why, nextZxid, nextAt, at, path)
}
