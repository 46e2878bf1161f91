package dump

import (
	"fmt"
	"io"
	"sync"
	"time"

	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

// The pauses between two reports of one step, on a terminal and in a log.
const (
	terminalInterval = 200 * time.Millisecond
	logInterval      = 5 * time.Second
)

// progress shows warnings above a status line. It implements dump.Reporter.
type progress struct {
	screen   screen.Screen
	interval time.Duration

	mu             sync.Mutex
	step           string
	started, shown time.Time
}

func newProgress(to io.Writer) *progress {
	to = tool.AsIs(to)
	p := &progress{interval: logInterval}
	p.screen = screen.Screen{Out: to, Terminal: tool.IsTerminal(to), Width: func() int { return tool.Columns(to) }}
	if p.screen.Terminal {
		p.interval = terminalInterval
	}
	return p
}

func (p *progress) Progress(step string, done, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if step == p.step && time.Since(p.shown) < p.interval && done < total || done <= 0 {
		return
	}
	p.shown = time.Now()
	if step != p.step {
		p.step = step
		p.started = p.shown
	}
	share := float64(done) / float64(max(total, done))
	status := fmt.Sprintf("%s: %d%%", step, int(100*share))
	if spent := p.shown.Sub(p.started); spent >= time.Second && share >= 0.01 && done < total {
		status += fmt.Sprintf(", about %v left", time.Duration(float64(spent)*(1-share)/share).Round(time.Second))
	}
	p.screen.SetStatus(status)
}

func (p *progress) Warn(text string) { p.screen.Line("WARN " + tool.Cell(text)) }

func (p *progress) end() { p.screen.SetStatus("") }
