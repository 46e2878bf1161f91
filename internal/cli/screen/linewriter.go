package screen

import (
	"bytes"
	"sync"
)

// maxHeldLine limits how many bytes of an unterminated line are buffered.
const maxHeldLine = 16 << 10

// LineWriter splits its input into lines, and calls Line for each, without the line ending.
type LineWriter struct {
	Line func(text string)

	mu   sync.Mutex
	rest []byte
}

func (l *LineWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rest = append(l.rest, b...)
	for {
		line, rest, ok := bytes.Cut(l.rest, []byte("\n"))
		if !ok && len(l.rest) < maxHeldLine {
			return len(b), nil
		}
		l.Line(string(bytes.TrimRight(line, "\r")))
		l.rest = bytes.Clone(rest)
	}
}

// End passes any unterminated last line to Line.
func (l *LineWriter) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.rest) > 0 {
		l.Line(string(l.rest))
		l.rest = nil
	}
}
