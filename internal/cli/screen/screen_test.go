package screen

import (
	"bytes"
	"testing"
)

func TestStatusIsRedrawnOnlyOnATerminal(t *testing.T) {
	for _, c := range []struct {
		terminal bool
		want     string
	}{
		// If the output is not a terminal, the status line is printed only when it changes.
		{false, "[1] one\ncontroller 1\n[1] two\ncontroller 2\n[1] three\nend\n"},
		// On a terminal the status is erased before each line, redrawn below it, and truncated to
		// the width.
		{true, "[1] one\ncontrolle\r\x1b[K[1] two\ncontrolle\r\x1b[Kcontrolle\r\x1b[K[1] three\ncontrolle\r\x1b[Kend\n"},
	} {
		var out bytes.Buffer
		s := &Screen{Out: &out, Terminal: c.terminal, Width: func() int { return 10 }}
		w, end := s.Prefixed("[1] ")
		w.Write([]byte("one\n"))
		s.SetStatus("controller 1")
		s.SetStatus("controller 1")
		w.Write([]byte("tw"))
		w.Write([]byte("o\r\nthr"))
		s.SetStatus("controller 2")
		w.Write([]byte("ee"))
		end()
		s.SetStatus("")
		s.Line("end")
		if out.String() != c.want {
			t.Errorf("terminal %v:\n%q, want\n%q", c.terminal, out.String(), c.want)
		}
	}
}

// If a process never writes a newline, the screen must still buffer only a bounded part of its
// output.
func TestScreenBoundsALine(t *testing.T) {
	var out bytes.Buffer
	s := &Screen{Out: &out}
	w, _ := s.Prefixed("")
	for range 100 {
		w.Write(bytes.Repeat([]byte("x"), maxHeldLine/10))
	}
	if held := len(w.(*LineWriter).rest); held > maxHeldLine {
		t.Errorf("%d bytes are kept", held)
	}
}
