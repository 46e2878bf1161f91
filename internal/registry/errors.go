package registry

import "errors"

// These errors report why the registry's state cannot be read or written. The REST API maps each to
// an error code.
var (
	// ErrNoLeader means that the leader of the schemas topic cannot be reached. Nothing was
	// written.
	ErrNoLeader = errors.New("the topic of the schemas has no leader that answers")
	// ErrTimeout means that a read or write did not finish in time. A change may or may not have
	// been stored.
	ErrTimeout        = errors.New("the topic of the schemas has not answered in time")
	ErrOtherRegistry  = errors.New("another schema registry is active")
	ErrRecordTooLarge = errors.New("the change is too large for the topic of the schemas")
)
