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

	"gregor/internal/words"
)

// Line is foreign text, cut after about maxBytes. Characters that are invisible or turn the text around are written as escapes.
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

func isText(b []byte) bool {
	return utf8.Valid(b) && !bytes.ContainsFunc(b, func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) })
}

// Data is a cell with the start of a key or value.
func Data(b []byte, maxBytes int) Cell {
	switch {
	case b == nil:
		return Text("null").As("badge")
	case len(b) == 0:
		return Text("empty").As("badge")
	case isText(b):
		return Cell{Text: Line(string(b[:min(len(b), maxBytes+2*utf8.UTFMax)]), maxBytes), Look: Code}
	}
	return Cell{Text: Line(fmt.Sprintf("binary: % x", b[:min(len(b), maxBytes)]), maxBytes), Look: Code + " " + Muted}
}

// Dump is a key or value for reading, and what kind it is.
func Dump(b []byte) (kind, text string) {
	const maxBytes = 10 << 10
	size := ", " + Size(int64(len(b)))
	var indented bytes.Buffer
	switch {
	case b == nil:
		return "null", ""
	case !isText(b):
		return "binary" + size, visible(hex.Dump(b[:min(len(b), maxBytes)]), maxBytes, "\n")
	// Indenting grows with the square of the depth, so the brackets are bounded too.
	case len(b) <= maxBytes && bytes.Count(b, []byte("["))+bytes.Count(b, []byte("{")) <= 500 && json.Indent(&indented, b, "", "  ") == nil:
		return "JSON" + size, visible(indented.String(), maxBytes, "\n")
	}
	return "text" + size, visible(string(b), maxBytes, "\n\t")
}

// Digits is a number that is not negative, with commas.
func Digits(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", Digits(n/1000), n%1000)
}

// Size is a number of bytes.
func Size(n int64) string {
	if n < 0 {
		return "unknown"
	}
	return words.Size(n)
}

// Time is a cell with a timestamp, in UTC.
func Time(ms int64) Cell {
	if ms < 0 {
		return Count(-1)
	}
	return Text(time.UnixMilli(ms).UTC().Format("2006-01-02 15:04:05.000")).As("nowrap")
}

// IDs is a list of brokers or partitions.
func IDs(ids []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
}

// Rate is a number of records per second.
func Rate(perSecond float64) string {
	if perSecond > 0 && perSecond < 0.5 {
		return "<1"
	}
	return Digits(int64(perSecond + 0.5))
}
