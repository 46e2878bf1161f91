package tool

import (
	"fmt"
	"strings"
)

// Plural returns the plural suffix "s", or "" if n is 1.
func Plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}

// Join formats items with fmt.Sprint, and joins them with separator.
func Join[T any](items []T, separator string) string {
	words := make([]string, len(items))
	for i, item := range items {
		words[i] = fmt.Sprint(item)
	}
	return strings.Join(words, separator)
}

// Duplicates returns the distinct items that occur more than once, in the order of their second
// occurrence.
func Duplicates[T comparable](items []T) []T {
	seen := map[T]int{}
	var twice []T
	for _, item := range items {
		seen[item]++
		if seen[item] == 2 {
			twice = append(twice, item)
		}
	}
	return twice
}

// OrEmpty replaces a nil slice with an empty slice. JSON and Kafka's protocol would encode nil as
// null.
func OrEmpty[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}
