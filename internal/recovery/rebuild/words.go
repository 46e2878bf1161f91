package rebuild

import (
	"fmt"
	"strings"
	"time"
)

// Count returns "1 topic" or "2 topics".
func Count[N int | int32 | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Named returns "broker 1" or "brokers 1, 2".
func Named[T any](noun string, items []T) string {
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = fmt.Sprint(item)
	}
	if len(items) != 1 {
		noun += "s"
	}
	return noun + " " + strings.Join(texts, ", ")
}

// Bytes returns a size with a unit.
func Bytes(n int64) string {
	size, unit := float64(n), ""
	for _, next := range []string{"kB", "MB", "GB", "TB"} {
		if size >= 1000 {
			size, unit = size/1000, next
		}
	}
	if unit == "" {
		return Count(n, "byte")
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
