package screen

import (
	"fmt"
	"io"
	"sync"

	"gregor/internal/cli/tool"
)

// Screen prints lines of output above a status line. On a terminal the status is redrawn in place.
// In a file or pipe, each change of the status is printed as a new line.
type Screen struct {
	Out      io.Writer
	Terminal bool
	// Width returns the terminal's width. The status is truncated to fit, because a wrapped line
	// could not be erased.
	Width func() int

	mu     sync.Mutex
	status string
	shown  bool // whether the status line is currently drawn
}

// Line prints a line above the status.
func (s *Screen) Line(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.erase()
	fmt.Fprintln(s.Out, text)
	s.draw()
}

// SetStatus replaces the status line. An empty text removes it.
func (s *Screen) SetStatus(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if text == s.status {
		return
	}
	s.erase()
	s.status = text
	if !s.Terminal && text != "" {
		fmt.Fprintln(s.Out, text)
	}
	s.draw()
}

func (s *Screen) erase() {
	if s.shown {
		fmt.Fprint(tool.AsIs(s.Out), "\r\x1b[K")
		s.shown = false
	}
}

func (s *Screen) draw() {
	if !s.Terminal || s.status == "" {
		return
	}
	text := []rune(s.status)
	if limit := s.Width() - 1; limit > 0 && len(text) > limit {
		text = text[:limit]
	}
	fmt.Fprint(s.Out, string(text))
	s.shown = true
}

// Prefixed returns a writer that prints each line on the screen with prefix. Calling end prints any
// unterminated last line.
func (s *Screen) Prefixed(prefix string) (w io.Writer, end func()) {
	l := &LineWriter{Line: func(text string) { s.Line(prefix + text) }}
	return l, l.End
}
