package protobuf

import (
	"cmp"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// findExtension returns the full name of an extension, without the leading dot.
func (l *linker) findExtension(in *scope, name string) (fullName string, ok bool) {
	for candidate := range l.candidates(in, name) {
		if l.extension(candidate) != nil {
			return candidate[1:], true
		}
	}
	return "", false
}

// sortOptions sorts options by name, and qualifies the names of known custom options. Unlike
// normalizeOptions, which rounds numbers, it leaves their values alone.
func (l *linker) sortOptions(in *scope, all options) options {
	for i, o := range all {
		if fullName, ok := l.findExtension(in, o.name); ok && o.isCustom {
			all[i].name = "." + fullName
		}
	}
	slices.SortStableFunc(all, func(a, b option) int { return cmp.Compare(a.name, b.name) })
	return all
}

// normalizeOptions sorts Protobuf options by name. If a custom option's definition is known, its
// name becomes fully qualified. Several values for that option are merged into one, unless the
// option is a repeated field.
func (l *linker) normalizeOptions(in *scope, all options) options {
	for i, o := range all {
		if fullName, ok := l.findExtension(in, o.name); ok && o.isCustom {
			o.name = fullName
			all[i] = o.withoutPath()
		}
	}
	slices.SortStableFunc(all, func(a, b option) int { return cmp.Compare(a.name, b.name) })
	var normalized options
	for _, same := range groupBy(all, func(o option) string { return o.name }) {
		if extension := l.extension("." + same[0].name); extension != nil && !extension.isRepeated() {
			same[0].value = options(same).merged()
			same = same[:1]
		}
		for _, o := range same {
			o.value = l.normalizeValue(in, o.value)
			normalized = append(normalized, o)
		}
	}
	return normalized
}

func (l *linker) normalizeValue(in *scope, v value) value {
	if v.kind == wordValue && isNumber(v.text) {
		return word(normalizeNumber(v.text))
	}
	for i, item := range v.items {
		v.items[i] = l.normalizeValue(in, item).withoutListOfOne()
	}
	v.entries = slices.DeleteFunc(v.entries, func(e entry) bool { return len(e.value.elements()) == 0 })
	for i, e := range v.entries {
		v.entries[i] = entry{l.normalizeKey(in, e.key), l.normalizeValue(in, e.value).withoutListOfOne()}
	}
	slices.SortStableFunc(v.entries, func(a, b entry) int { return cmp.Compare(a.key, b.key) })
	v.entries = slices.CompactFunc(v.entries, func(a, b entry) bool { return a.key == b.key })
	return v
}

func (v value) withoutListOfOne() value {
	if len(v.items) == 1 {
		return v.items[0]
	}
	return v
}

func (l *linker) normalizeKey(in *scope, key string) string {
	if strings.HasPrefix(key, "[") {
		if fullName, ok := l.findExtension(in, strings.Trim(key, "[]")); ok {
			return "[" + fullName + "]"
		}
	}
	return key
}

// normalizeNumber formats a number in decimal without an exponent. Like Confluent's registry, it
// rounds to three decimal places, and treats the number as a float32 if that prints the same
// digits.
func normalizeNumber(text string) string {
	if len(text) > maxNumberBytes || strings.Contains(text, "_") {
		return text
	}
	if n, ok := new(big.Int).SetString(text, 0); ok {
		return n.String()
	}
	f, err := strconv.ParseFloat(strings.TrimRight(text, "fFdD"), 64)
	if err != nil || math.IsInf(f, 0) {
		return text
	}
	if strconv.FormatFloat(f, 'e', -1, 32) == strconv.FormatFloat(f, 'e', -1, 64) {
		f = float64(float32(f))
	}
	shortest := strconv.FormatFloat(f, 'f', -1, 64)
	if _, decimals, _ := strings.Cut(shortest, "."); len(decimals) <= 3 {
		return shortest
	}
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(f, 'f', 3, 64), "0"), ".")
}
