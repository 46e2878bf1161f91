package settings

import (
	"sync/atomic"

	"gregor/internal/config"
)

// cached returns a getter for a value that the read function derives from the configuration. The
// value is recomputed only when the configuration changes, so the getter is cheap enough to call
// for each request.
func cached[T any](live *config.Live, read func(*config.Values) T) func() T {
	var current atomic.Pointer[T]
	current.Store(new(read(live.Load())))
	live.Subscribe(func(_, v *config.Values) { current.Store(new(read(v))) })
	return func() T { return *current.Load() }
}
