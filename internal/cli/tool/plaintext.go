package tool

import (
	"bytes"
	"fmt"
	"io"
	"unicode"
	"unicode/utf8"
)

// This file escapes control characters in the output of tools. Tools print names, settings and
// messages that any client with write access could have chosen. Without escaping, a terminal would
// interpret the control characters, and a line break would make one table row look like two.

// plainWriter escapes control characters in the form \u001b. That form is valid in JSON strings, so
// JSON output keeps its meaning.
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

// isControl reports whether r is a control character other than a tab or a line ending.
func isControl(r rune) bool {
	return r < ' ' && r != '\n' && r != '\t' && r != '\r' || r >= 0x7f && r < 0xa0
}

// plain returns streams that escape control characters in the output.
func (i IO) plain() IO {
	return IO{In: i.In, Out: plainWriter{i.Out}, Err: plainWriter{i.Err}, Env: i.Env}
}

// AsIs unwraps w so that control characters are no longer escaped, for output that a program reads.
func AsIs(w io.Writer) io.Writer {
	if p, ok := w.(plainWriter); ok {
		return p.Writer
	}
	return w
}

// Plain escapes the control characters in text, except tabs and line endings. A tool's output is
// normally escaped automatically, so Plain is needed only where [AsIs] has turned the escaping off.
func Plain(text string) string { return string(escape([]byte(text), isControl)) }

// Cell escapes all control characters in text, including tabs and line endings, so that the text
// cannot break out of a table cell.
func Cell(text string) string { return string(escape([]byte(text), unicode.IsControl)) }
