package javaregex

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// runeSet is a set of characters, stored as sorted ranges that neither overlap nor touch.
type runeSet []runeRange

type runeRange struct{ low, high rune }

func rangeOf(low, high rune) runeSet { return runeSet{{low, high}} }

func setOf(text string) runeSet {
	var s runeSet
	for _, r := range text {
		s = append(s, runeRange{r, r})
	}
	return union(s)
}

func tableSet(tables ...*unicode.RangeTable) runeSet {
	var s runeSet
	add := func(low, high, stride rune) {
		if stride == 1 {
			s = append(s, runeRange{low, high})
			return
		}
		for r := low; r <= high; r += stride {
			s = append(s, runeRange{r, r})
		}
	}
	for _, t := range tables {
		for _, r := range t.R16 {
			add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
		for _, r := range t.R32 {
			add(rune(r.Lo), rune(r.Hi), rune(r.Stride))
		}
	}
	return union(s)
}

func union(sets ...runeSet) runeSet {
	all := slices.Concat(sets...)
	slices.SortFunc(all, func(a, b runeRange) int { return int(a.low - b.low) })
	var s runeSet
	for _, r := range all {
		if last := len(s) - 1; last >= 0 && r.low <= s[last].high+1 {
			s[last].high = max(s[last].high, r.high)
			continue
		}
		s = append(s, r)
	}
	return s
}

func (s runeSet) negate() runeSet {
	var out runeSet
	next := rune(0)
	for _, r := range s {
		if r.low > next {
			out = append(out, runeRange{next, r.low - 1})
		}
		next = r.high + 1
	}
	if next <= unicode.MaxRune {
		out = append(out, runeRange{next, unicode.MaxRune})
	}
	return out
}

func intersect(a, b runeSet) runeSet { return union(a.negate(), b.negate()).negate() }

// fold returns s plus the other cases of its letters. Unless all is true, it folds only ASCII
// letters.
func (s runeSet) fold(all bool) runeSet {
	more := slices.Clone(s)
	for _, r := range s {
		high := r.high
		if !all {
			high = min(high, 'z')
		}
		for c := r.low; c <= high; c++ {
			for other := unicode.SimpleFold(c); other != c; other = unicode.SimpleFold(other) {
				if all || other <= 'z' {
					more = append(more, runeRange{other, other})
				}
			}
		}
	}
	return union(more)
}

// String returns the set as a character class that regexp and regexp2 interpret alike, or "" for an
// empty set.
func (s runeSet) String() string {
	var b strings.Builder
	b.WriteByte('[')
	for _, r := range s {
		// Surrogates never occur in decoded text, so trim them from the ends of the range.
		low, high := r.low, r.high
		if low >= 0xd800 && low <= 0xdfff {
			low = 0xe000
		}
		if high >= 0xd800 && high <= 0xdfff {
			high = 0xd7ff
		}
		if low > high {
			continue
		}
		writeRune(&b, low)
		if high > low {
			b.WriteByte('-')
			writeRune(&b, high)
		}
	}
	if b.Len() == 1 {
		return ""
	}
	b.WriteByte(']')
	return b.String()
}

// writeRune writes r as a literal, escaped so that it is valid both inside and outside a class.
func writeRune(b *strings.Builder, r rune) {
	if r < 0x80 && !(r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z') {
		fmt.Fprintf(b, `\x%02x`, r)
		return
	}
	b.WriteRune(r)
}
