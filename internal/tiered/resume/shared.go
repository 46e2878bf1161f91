package resume

import (
	"context"
	"time"
)

// shared lets all who wait at the same time use the result of one request.
type shared[T any] struct {
	load    func(context.Context) (T, error)
	timeout time.Duration

	turn  chan struct{} // a lock for the rest, which a context can interrupt
	began time.Time
	value T
	err   error
}

func newShared[T any](load func(context.Context) (T, error), timeout time.Duration) *shared[T] {
	return &shared[T]{load: load, timeout: timeout, turn: make(chan struct{}, 1)}
}

// get returns the result of a request that did not begin before a time.
func (s *shared[T]) get(ctx context.Context, notBefore time.Time) (value T, err error) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return value, ctx.Err()
	}
	if !s.began.Before(notBefore) {
		return s.value, s.err
	}
	began := time.Now()
	limited, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	value, err = s.load(limited)
	if ctx.Err() == nil { // otherwise the error is this caller's own
		s.began = began
		s.value = value
		s.err = err
	}
	return value, err
}
