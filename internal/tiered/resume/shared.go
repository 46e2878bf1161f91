package resume

import (
	"context"
	"time"

	"gregor/internal/base/turn"
)

// shared lets concurrent callers share the result of one request.
type shared[T any] struct {
	load    func(context.Context) (T, error)
	timeout time.Duration

	mu    turn.Mutex // guards the fields below; held while load() runs
	began time.Time
	value T
	err   error
}

// get returns the result of a request that began at or after notBefore, and sends a new request if
// necessary.
func (s *shared[T]) get(ctx context.Context, notBefore time.Time) (value T, err error) {
	if err := s.mu.Lock(ctx); err != nil {
		return value, err
	}
	defer s.mu.Unlock()
	if !s.began.Before(notBefore) {
		return s.value, s.err
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	value, err = s.load(limited)
	if ctx.Err() == nil { // do not cache an error caused by this caller's context
		s.began = began
		s.value = value
		s.err = err
	}
	return value, err
}
