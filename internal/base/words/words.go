// Package words puts numbers, lists and commands into the sentences of logs, errors and tools.
package words

import (
	"fmt"
	"strings"
)

// Count returns "1 topic" or "2 topics".
func Count[N int | int32 | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Size returns a number of bytes with a unit: "512 B" or "1.5 KiB".
func Size[N int | int64 | float64](bytes N) string {
	value := float64(bytes)
	if value < 1024 {
		return fmt.Sprintf("%.0f B", value)
	}
	units := []string{"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"}
	for value >= 1024 && len(units) > 1 {
		value /= 1024
		units = units[1:]
	}
	return fmt.Sprintf("%.1f %s", value, units[0])
}

// Some lists the first items, and counts the rest: "a, b and 7 more".
func Some[T any](items []T, shown int) string {
	var texts []string
	for _, item := range items[:min(len(items), shown)] {
		texts = append(texts, fmt.Sprint(item))
	}
	list := strings.Join(texts, ", ")
	if len(items) > shown {
		return fmt.Sprintf("%s and %d more", list, len(items)-shown)
	}
	return list
}

// Enumerate lists all items, as in "a, b and c".
func Enumerate[T any](items []T) string {
	last := len(items) - 1
	if last < 1 {
		return Some(items, 1)
	}
	return fmt.Sprintf("%s and %v", Some(items[:last], last), items[last])
}

// Named returns "broker 1" or "brokers 1, 2", with all items.
func Named[T any](noun string, items []T) string { return SomeNamed(noun, items, len(items)) }

// SomeNamed is like Named, but lists at most shown items: "brokers 1, 2 and 7 more".
func SomeNamed[T any](noun string, items []T, shown int) string {
	if len(items) != 1 {
		noun += "s"
	}
	return noun + " " + Some(items, shown)
}
