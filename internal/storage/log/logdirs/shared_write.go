package logdirs

import (
	"sync"
	"sync/atomic"
)

// sharedWrite lets concurrent callers share a write that saves the current state of a whole
// directory. Without it, logs that are worked on side by side would wait for one write each,
// because on a busy broker some offset has always changed since the previous write.
type sharedWrite struct {
	begun atomic.Int64 // begun counts the writes that have begun.

	mu        sync.Mutex // mu is held during a write.
	succeeded int64      // succeeded is the number of the latest write without an error.
}

// do returns nil once a write has succeeded that began after this call. That write has read the
// state after the caller changed it. All callers must pass equivalent functions.
func (s *sharedWrite) do(write func() error) error {
	earlier := s.begun.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.succeeded > earlier {
		return nil
	}
	number := s.begun.Add(1)
	if err := write(); err != nil {
		return err
	}
	s.succeeded = number
	return nil
}
