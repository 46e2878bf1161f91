package nodes

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"
	"time"
)

// history is all that happened in a world, in order: the steps of the operator, and the log lines
// of all processes.
type history struct {
	began time.Time
	trace io.Writer // gets each line at once; may be nil

	mu    sync.Mutex
	lines []line
}

type line struct {
	at      time.Duration
	machine *machine // nil for a step of the operator, or a remark of the simulation
	text    string
}

func (l line) String() string {
	who := "*****"
	if l.machine != nil {
		who = l.machine.name
	}
	return fmt.Sprintf("%9.4f %-5s %s\n", l.at.Seconds(), who, l.text)
}

func (h *history) add(m *machine, text string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := line{time.Since(h.began), m, text}
	h.lines = append(h.lines, l)
	if h.trace != nil {
		fmt.Fprint(h.trace, l)
	}
}

// Write records the output of a tool that runs on the operator's computer.
func (h *history) Write(output []byte) (int, error) {
	for text := range strings.Lines(string(output)) {
		h.add(nil, strings.TrimSpace(text))
	}
	return len(output), nil
}

// end returns the position of the next line.
func (h *history) end() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.lines)
}

// find returns the machine and the submatches of the first log line at or after position from that
// matches pattern.
func (h *history) find(from int, pattern *regexp.Regexp) (by *machine, groups []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.lines[from:] {
		if l.machine == nil {
			continue
		}
		if groups := pattern.FindStringSubmatch(l.text); groups != nil {
			return l.machine, groups
		}
	}
	return nil, nil
}

func (h *history) String() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var text strings.Builder
	for _, l := range h.lines {
		text.WriteString(l.String())
	}
	return text.String()
}
