package rebuild

import (
	"fmt"
	"time"

	"gregor/internal/base/words"
)

// Bytes formats a number of bytes for people to read, with a unit.
func Bytes(n int64) string {
	size, unit := float64(n), ""
	for _, next := range []string{"kB", "MB", "GB", "TB"} {
		if size >= 1000 {
			size, unit = size/1000, next
		}
	}
	if unit == "" {
		return words.Count(n, "byte")
	}
	return fmt.Sprintf("%.1f %s", size, unit)
}

func timeOf(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05 UTC") }

func sizeOf[T any](items func(func(T) bool)) (n int) {
	for range items {
		n++
	}
	return n
}
