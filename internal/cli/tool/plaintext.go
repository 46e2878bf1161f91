package tool

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"unicode"
	"unicode/utf8"
)

// This file escapes control characters in the output of tools. Tools print records, names, settings
// and messages that any client with write access could have chosen. Without escaping, such a text
// could move a terminal's cursor or turn the line around, and a line break would make one table row
// look like two.

// plainWriter escapes control characters, other than tabs and line endings, in the form \u001b.
// That form is valid in JSON strings, so JSON output keeps its meaning.
type plainWriter struct {
	out io.Writer

	mu sync.Mutex
	// held is the end of the last write, if only the next one shows what it is. A buffered writer
	// may split a character, or a carriage return from its line feed.
	held []byte
}

func (w *plainWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := b
	if len(w.held) > 0 {
		text = append(w.held, b...)
	}
	end := completeBytes(text)
	w.held = bytes.Clone(text[end:])
	if _, err := w.out.Write(escape(text[:end], true)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// completeBytes returns the length of text without a last carriage return or part of a character.
func completeBytes(text []byte) int {
	for at := max(0, len(text)-utf8.UTFMax+1); at < len(text); at++ {
		if !utf8.FullRune(text[at:]) {
			return at
		}
	}
	return len(bytes.TrimSuffix(text, []byte("\r")))
}

// escape replaces control characters. With keepsLayout, it leaves tabs and line endings alone.
func escape(text []byte, keepsLayout bool) []byte {
	var out []byte
	copied := 0
	for at := 0; at < len(text); {
		r, size := utf8.DecodeRune(text[at:])
		if size == 1 {
			r = rune(text[at]) // Some terminals take an invalid byte such as 0x9B for a control.
		}
		isLayout := r == '\t' || r == '\n' || r == '\r' && bytes.HasPrefix(text[at:], []byte("\r\n"))
		if isControl(r) && !(keepsLayout && isLayout) {
			out = fmt.Appendf(append(out, text[copied:at]...), `\u%04x`, r)
			copied = at + size
		}
		at += size
	}
	if copied == 0 {
		return text
	}
	return append(out, text[copied:]...)
}

// isControl includes the characters that change the direction of text.
func isControl(r rune) bool {
	return unicode.IsControl(r) || r > unicode.MaxLatin1 && unicode.Is(unicode.Bidi_Control, r)
}

// Escaping returns a writer that escapes control characters, other than tabs and line endings.
func Escaping(w io.Writer) io.Writer { return &plainWriter{out: AsIs(w)} }

// ForData returns a writer for data such as records. A pipe or a file gets the bytes as they are,
// and a terminal gets them escaped.
func ForData(w io.Writer) io.Writer {
	if IsTerminal(w) {
		return Escaping(w)
	}
	return AsIs(w)
}

// AsIs ends the escaping of w, for what a tool itself draws on a terminal.
func AsIs(w io.Writer) io.Writer {
	if p, ok := w.(*plainWriter); ok {
		return p.out
	}
	return w
}

// Cell escapes all control characters in text, including tabs and line endings, so that the text
// cannot break out of a table cell.
func Cell(text string) string { return string(escape([]byte(text), false)) }
