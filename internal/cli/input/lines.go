package input

import (
	"bufio"
	"bytes"
	"fmt"
	"io"

	"gregor/internal/base/words"
)

// Lines reads the lines of a stream. As in Java, a line ends at \n, \r\n or \r.
type Lines struct {
	in          *bufio.Reader
	maxBytes    int
	lineEnd     func(data []byte) int
	afterReturn bool
}

// NewLines returns a reader of lines of at most maxBytes.
func NewLines(in io.Reader, maxBytes int) *Lines {
	return &Lines{in: bufio.NewReaderSize(in, 64<<10), maxBytes: maxBytes, lineEnd: lineEnd}
}

// NewRawLines is like [NewLines], but a line ends only at \n.
func NewRawLines(in io.Reader, maxBytes int) *Lines {
	lines := NewLines(in, maxBytes)
	lines.lineEnd = func(data []byte) int { return bytes.IndexByte(data, '\n') }
	return lines
}

// Next returns a copy of the next line without its ending, or io.EOF. The last line needs no
// ending. But a line that an error such as Ctrl-C has cut off is not returned.
func (l *Lines) Next() ([]byte, error) {
	line := []byte{}
	for {
		_, err := l.in.Peek(1)
		if err == io.EOF && len(line) > 0 {
			return line, nil
		}
		if err != nil {
			return nil, err
		}
		data, _ := l.in.Peek(l.in.Buffered())
		start := 0
		if l.afterReturn && data[0] == '\n' {
			start = 1
		}
		end := start + l.lineEnd(data[start:])
		isComplete := end >= start
		if !isComplete {
			end = len(data)
		}
		line = append(line, data[start:end]...)
		l.afterReturn = isComplete && data[end] == '\r'
		_, _ = l.in.Discard(min(end+1, len(data))) // These bytes are buffered.
		if len(line) > l.maxBytes {
			return nil, fmt.Errorf("a line may have only %s", words.Size(l.maxBytes))
		}
		if isComplete {
			return line, nil
		}
	}
}

// lineEnd returns the index of the first \r or \n, or -1. Unlike bytes.IndexAny, it uses searches
// that compare many bytes at once.
func lineEnd(data []byte) int {
	newline := bytes.IndexByte(data, '\n')
	if newline >= 0 {
		data = data[:newline]
	}
	if i := bytes.IndexByte(data, '\r'); i >= 0 {
		return i
	}
	return newline
}
