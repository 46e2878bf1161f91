// Package sorting sorts slices of structs with one copy of the algorithm.
//
// The compiler copies slices.SortFunc for each type of element, which adds about 25 KB to the binary each time. The
// functions here give the same order, but allocate. Use package slices on the way of a record, and for pointers, numbers
// and strings, whose copies are there anyway.
package sorting

import (
	"iter"
	"slices"
	"sort"
)

// Sort is like slices.SortFunc.
func Sort[T any](s []T, compare func(a, b T) int) {
	sort.Slice(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}

// Stable is like slices.SortStableFunc.
func Stable[T any](s []T, compare func(a, b T) int) {
	sort.SliceStable(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}

// Sorted is like slices.SortedFunc.
func Sorted[T any](seq iter.Seq[T], compare func(a, b T) int) []T {
	s := slices.Collect(seq)
	Sort(s, compare)
	return s
}
