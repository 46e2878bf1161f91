package screen

import (
	"fmt"
	"io"
	"sync"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
)

// The pauses between two reports of one step, on a terminal and in a log.
const (
	terminalInterval = 200 * time.Millisecond
	logInterval      = 5 * time.Second
)

// Progress shows how far a long step has come, with warnings above it.
type Progress struct {
	screen   Screen
	interval time.Duration

	mu             sync.Mutex
	step           string
	started, shown time.Time
}

// NewProgress returns a Progress that writes to a terminal or a log. The caller must call End.
func NewProgress(to io.Writer) *Progress {
	p := &Progress{interval: logInterval}
	p.screen = Screen{Out: to, Terminal: tool.IsTerminal(to), Width: func() int { return tool.Columns(to) }}
	if p.screen.Terminal {
		p.interval = terminalInterval
	}
	return p
}

// Progress shows the share of a step that is done. If total is negative, it shows done as bytes.
func (p *Progress) Progress(step string, done, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if step == p.step && time.Since(p.shown) < p.interval && (done < total || total < 0) || done <= 0 {
		return
	}
	p.shown = time.Now()
	if step != p.step {
		p.step = step
		p.started = p.shown
	}
	if total < 0 {
		p.screen.SetStatus(step + ": " + words.Size(done))
		return
	}
	share := float64(done) / float64(max(total, done))
	status := fmt.Sprintf("%s: %d%%", step, int(100*share))
	if spent := p.shown.Sub(p.started); spent >= time.Second && share >= 0.01 && done < total {
		status += fmt.Sprintf(", about %v left", time.Duration(float64(spent)*(1-share)/share).Round(time.Second))
	}
	p.screen.SetStatus(status)
}

// Warn prints a warning.
func (p *Progress) Warn(text string) { p.screen.Line("WARN " + tool.Cell(text)) }

// End removes the status line.
func (p *Progress) End() { p.screen.SetStatus("") }
