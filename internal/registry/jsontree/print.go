package jsontree

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Style controls how a tree is printed. The zero Style matches Jackson's default ObjectMapper.
type Style struct {
	SortKeys bool // sort the keys of all objects with CompareKeys
	// BigDecimal prints non-integer numbers like Java's BigDecimal, which keeps all digits: 1.50
	// and 1E+3. By default they are printed like a double: 1.5 and 1000.0.
	BigDecimal bool
}

// Print returns v as JSON without white space.
func (v *Value) Print(style Style) string { return string(v.Append(nil, style)) }

// Append is like Print, but appends the JSON to out.
func (v *Value) Append(out []byte, style Style) []byte {
	switch v.Kind {
	case Bool:
		return strconv.AppendBool(out, v.Bool)
	case Number:
		return v.appendNumber(out, style)
	case String:
		return AppendString(out, v.Text)
	case Array:
		return v.appendArray(out, style)
	case Object:
		return v.appendObject(out, style)
	}
	return append(out, "null"...)
}

func (v *Value) appendArray(out []byte, style Style) []byte {
	out = append(out, '[')
	for i, item := range v.Items {
		if i > 0 {
			out = append(out, ',')
		}
		out = item.Append(out, style)
	}
	return append(out, ']')
}

func (v *Value) appendObject(out []byte, style Style) []byte {
	members := v.Members
	if style.SortKeys {
		members = Sorted(members)
	}
	out = append(out, '{')
	for i, m := range members {
		if i > 0 {
			out = append(out, ',')
		}
		out = AppendString(out, m.Key)
		out = append(out, ':')
		out = m.Value.Append(out, style)
	}
	return append(out, '}')
}

// AppendString appends s in quotes. It escapes only what JSON requires. Bytes that are not UTF-8
// become U+FFFD.
func AppendString[T string | []byte](out []byte, s T) []byte {
	plain := 0
	for plain < len(s) && s[plain] < utf8.RuneSelf && !needsEscape(rune(s[plain])) {
		plain++
	}
	out = append(out, '"')
	out = append(out, s[:plain]...)
	if plain < len(s) {
		for _, r := range string(s[plain:]) {
			out = AppendRune(out, r)
		}
	}
	return append(out, '"')
}

func needsEscape(r rune) bool { return r < ' ' || r == '"' || r == '\\' }

// AppendRune appends one character of a string, and escapes it if JSON requires that.
func AppendRune(out []byte, r rune) []byte {
	if needsEscape(r) {
		return AppendEscape(out, byte(r))
	}
	return utf8.AppendRune(out, r)
}

// AppendEscape appends the shortest escape sequence for a character from U+0000 to U+00FF.
func AppendEscape(out []byte, c byte) []byte {
	const hex = "0123456789ABCDEF"
	if i := strings.IndexByte("\"\\\b\t\n\f\r", c); i >= 0 {
		return append(out, '\\', `"\btnfr`[i])
	}
	return append(out, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
}

// Sorted returns a copy of members in the order of CompareKeys.
func Sorted(members []Member) []Member {
	return slices.SortedFunc(slices.Values(members), func(a, b Member) int { return CompareKeys(a.Key, b.Key) })
}

// CompareKeys orders strings as Java does, by their UTF-16 code units.
func CompareKeys(a, b string) int {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return cmp.Compare(rankInUTF16(a[i]), rankInUTF16(b[i]))
		}
	}
	return cmp.Compare(len(a), len(b))
}

// rankInUTF16 maps a UTF-8 byte to a rank that sorts in UTF-16 order. The two encodings sort alike,
// except that UTF-16 puts U+E000 to U+FFFF after the surrogate pairs. Exactly these characters
// begin with the bytes EE and EF.
func rankInUTF16(b byte) int {
	if b == 0xEE || b == 0xEF {
		return 0x100 + int(b)
	}
	return int(b)
}
