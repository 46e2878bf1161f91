package clock

import (
	"context"
	"time"
)

// WithSilenceLimit returns a context that ends with [context.DeadlineExceeded] when limit has
// passed since its creation, or since the last call of [NoteProgress].
//
// It suits an exchange of a few steps with another machine. A secure connection takes up to eight
// round trips until its first response. One timeout for all steps would be too short for a distant
// machine, or too long for a dead one.
func WithSilenceLimit(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	inner, cancel := context.WithCancelCause(ctx)
	s := &silence{Context: inner, parent: ctx, limit: limit}
	s.timer = time.AfterFunc(limit, func() { cancel(context.DeadlineExceeded) })
	return s, func() {
		s.timer.Stop()
		cancel(nil)
	}
}

// NoteProgress tells ctx that the other machine has answered. It starts the time of each
// [WithSilenceLimit] that ctx derives from anew.
func NoteProgress(ctx context.Context) {
	s, ok := ctx.Value(silenceKey{}).(*silence)
	if ok && s.Err() == nil {
		s.timer.Reset(s.limit)
		NoteProgress(s.parent)
	}
}

type silence struct {
	context.Context
	parent context.Context
	limit  time.Duration
	timer  *time.Timer
}

type silenceKey struct{}

func (s *silence) Err() error {
	if context.Cause(s.Context) == context.DeadlineExceeded {
		return context.DeadlineExceeded
	}
	return s.Context.Err()
}

// Value hides the embedded context from package context, which would otherwise let derived contexts
// end with context.Canceled instead of the result of Err.
func (s *silence) Value(key any) any {
	if key == (silenceKey{}) {
		return s
	}
	return s.parent.Value(key)
}
