package settings

import (
	"sync/atomic"

	"gregor/internal/config"
)

// cached returns a function that returns read's result for the current configuration. The result is
// computed when the configuration changes, not at each call, because the callers call it for each
// request.
func cached[T any](live *config.Live, read func(*config.Values) T) func() T {
	var current atomic.Pointer[T]
	current.Store(new(read(live.Load())))
	live.Subscribe(func(_, v *config.Values) { current.Store(new(read(v))) })
	return func() T { return *current.Load() }
}
