package vfs

import (
	"errors"
	"fmt"
)

var (
	// ErrNoSpace is returned by simulated file systems that are full. Callers treat it like ENOSPC.
	ErrNoSpace = errors.New("no space left on device")

	// ErrFault is an I/O error that a test asked for.
	ErrFault = errors.New("input/output error (injected)")
)

// LockedError means that another process holds a lock file.
type LockedError struct {
	Path string
	PID  int // PID identifies the holder, or is 0 if it is unknown.
}

func (e *LockedError) Error() string {
	if e.PID == 0 {
		return fmt.Sprintf("%s is locked by another process", e.Path)
	}
	return fmt.Sprintf("%s is locked by process %d", e.Path, e.PID)
}
