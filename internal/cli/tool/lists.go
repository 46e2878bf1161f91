package tool

import (
	"fmt"
	"strings"
)

// Plural is "s" unless there is exactly one.
func Plural(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}

// Join writes items apart by a separator.
func Join[T any](items []T, separator string) string {
	words := make([]string, len(items))
	for i, item := range items {
		words[i] = fmt.Sprint(item)
	}
	return strings.Join(words, separator)
}

// Duplicates are the items that come more than once, each once, in the order of their first repetition.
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

// OrEmpty makes null an empty list, for a broker that knows the list.
func OrEmpty[T any](items []T) []T {
	if items == nil {
		return []T{}
	}
	return items
}
