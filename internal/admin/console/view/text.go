package view

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"gregor/internal/admin/records/codec"
	"gregor/internal/base/words"
)

// Line prepares untrusted text for display on one line. It truncates the text after about maxBytes,
// and escapes invisible and bidirectional control characters.
func Line(s string, maxBytes int) string { return visible(s, maxBytes, "") }

func visible(s string, maxBytes int, keep string) string {
	var b strings.Builder
	for _, r := range s {
		switch {
		case b.Len() >= maxBytes:
			return b.String() + "…"
		case unicode.IsGraphic(r) || strings.ContainsRune(keep, r):
			b.WriteRune(r)
		default:
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// Data returns a cell that shows the first bytes of a record's key or value, in hex if necessary.
func Data(b []byte, maxBytes int) Cell {
	if codec.IsText(b) {
		return TextData(b, maxBytes)
	}
	return Cell{Text: Line(fmt.Sprintf("binary: % x", b[:min(len(b), maxBytes)]), maxBytes), Look: Code + " " + Muted}
}

// TextData is like Data for bytes that are known to be text. It escapes control characters.
func TextData(b []byte, maxBytes int) Cell {
	switch {
	case b == nil:
		return Text("null").As("badge")
	case len(b) == 0:
		return Text("empty").As("badge")
	}
	text := Line(string(b[:min(len(b), maxBytes+2*utf8.UTFMax)]), maxBytes)
	return Cell{Text: text, Look: Code, words: text}
}

const dumpBytes = 10 << 10

// Dump formats a key or value for display as text, indented JSON or a hex dump. kind describes the
// format and size.
func Dump(b []byte) (kind, text string) {
	size := ", " + Size(int64(len(b)))
	switch {
	case b == nil:
		return "null", ""
	case !codec.IsText(b):
		return "binary" + size, visible(hex.Dump(b[:min(len(b), dumpBytes)]), dumpBytes, "\n")
	}
	kind, text = DumpText(b)
	return kind + size, text
}

// DumpText is like Dump for bytes that are known to be text. kind is "JSON" or "text".
func DumpText(b []byte) (kind, text string) {
	if indented, ok := Indent(b); ok {
		return "JSON", Block(indented, dumpBytes)
	}
	return "text", Block(string(b), dumpBytes)
}

// Block is like Line, but keeps newlines and tabs.
func Block(s string, maxBytes int) string { return visible(s, maxBytes, "\n\t") }

// Indent pretty-prints JSON. It returns b unchanged, and false, if b is not JSON or the result
// would be too large.
func Indent(b []byte) (text string, ok bool) {
	const maxBytes = 4 << 20
	var indented bytes.Buffer
	if indentedBytes(b) > maxBytes || json.Indent(&indented, b, "", "  ") != nil {
		return string(b), false
	}
	return indented.String(), true
}

// indentedBytes estimates the size of the JSON text b after indenting. With deep nesting, that size
// grows with the square of len(b).
func indentedBytes(b []byte) int64 {
	size := int64(len(b))
	codec.VisitLevels(b, func(mark byte, depth int) {
		size += 2 * int64(depth)
		if mark != ',' { // The closing bracket gets a line too.
			size += 2 * int64(depth)
		}
	})
	return size
}

// Digits formats a non-negative number with thousands separators.
func Digits(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", Digits(n/1000), n%1000)
}

// Size formats a number of bytes. A negative n gives "unknown".
func Size(n int64) string {
	if n < 0 {
		return "unknown"
	}
	return words.Size(n)
}

// Time returns a cell that shows a timestamp in UTC.
func Time(ms int64) Cell {
	if ms < 0 {
		return Count(-1)
	}
	return Label(time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.000")).As("nowrap").SortedAs(float64(ms))
}

// IDs formats broker or partition ids as a comma-separated list.
func IDs(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}

// Rate formats a number of records per second.
func Rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 0.5 {
		return "<1"
	}
	return Digits(int64(perSecond + 0.5))
}
