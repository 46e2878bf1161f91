package settings

import (
	"gregor/internal/base/memory"
	"gregor/internal/config"
)

// bufferBytes returns the setting with the size of a buffer. Only its default shrinks under a
// memory limit.
func bufferBytes(v *config.Values, key string) int64 {
	if v.Source(key) != config.SourceDefault {
		return v.Int64(key)
	}
	return memory.Fit(v.Int64(key))
}
