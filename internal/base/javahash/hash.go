package javahash

import (
	"cmp"
	"slices"
	"unicode/utf16"
)

// Code returns Java's String.hashCode of s, which is computed over UTF-16 code units with 32-bit
// overflow.
func Code(s string) int32 {
	var h int32
	for _, r := range s {
		if r < 0x10000 {
			h = 31*h + r
			continue
		}
		high, low := utf16.EncodeRune(r)
		h = 31*(31*h+high) + low
	}
	return h
}

// Sort orders items as a Java HashMap would iterate over them. It assumes a map of default
// capacity, into which the items were inserted in their current order. Unlike Java, Sort does not
// reorder a bucket of more than eight keys; in practice only deliberate collisions produce such a
// bucket.
func Sort[T any](items []T, name func(T) string) {
	size := uint32(16)
	for uint32(len(items)) > size/4*3 {
		size *= 2
	}
	type entry struct {
		bucket uint32
		item   T
	}
	entries := make([]entry, len(items))
	for i, item := range items {
		h := uint32(Code(name(item)))
		entries[i] = entry{(h ^ h>>16) & (size - 1), item}
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.bucket, b.bucket) })
	for i, e := range entries {
		items[i] = e.item
	}
}
