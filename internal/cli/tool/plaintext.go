package tool

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// Names, settings and messages come from anybody who may write to the cluster. A terminal would obey the control
// characters in them, and a line break would make one row of a table look like two.

// plainWriter escapes the control characters in text: \u001b, which JSON reads as the same character.
type plainWriter struct{ io.Writer }

func (w plainWriter) Write(b []byte) (int, error) {
	if _, err := w.Writer.Write(escape(b, isControl)); err != nil {
		return 0, err
	}
	return len(b), nil
}

func escape(b []byte, control func(rune) bool) []byte {
	if !bytes.ContainsFunc(b, control) {
		return b
	}
	var out []byte
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		if control(r) {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, b[:size]...)
		}
		b = b[size:]
	}
	return out
}

// isControl is false for tabs and line ends, which every output has.
func isControl(r rune) bool {
	return r < ' ' && r != '\n' && r != '\t' && r != '\r' || r >= 0x7f && r < 0xa0
}

// plain escapes the control characters in what a tool writes.
func (i IO) plain() IO { return IO{In: i.In, Out: plainWriter{i.Out}, Err: plainWriter{i.Err}} }

// AsIs is the writer without escaping, for output that a program reads.
func AsIs(w io.Writer) io.Writer {
	if p, ok := w.(plainWriter); ok {
		return p.Writer
	}
	return w
}

// Plain is text with its control characters escaped, for a writer from AsIs.
func Plain(text string) string { return string(escape([]byte(text), isControl)) }

// Cell is text that stays in its row and column of a table.
func Cell(text string) string { return string(escape([]byte(text), unicode.IsControl)) }
