package registry

import "errors"

// Why the state cannot be read or written. The REST API has a code for each.
var (
	// ErrNoLeader means that nothing was written.
	ErrNoLeader = errors.New("the topic of the schemas has no leader that answers")
	// ErrTimeout means that a change may have been stored. Repeating it is safe.
	ErrTimeout        = errors.New("the topic of the schemas has not answered in time")
	ErrOtherRegistry  = errors.New("another schema registry is active")
	ErrRecordTooLarge = errors.New("the change is too large for the topic of the schemas")
)
