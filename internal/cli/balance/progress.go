package balance

import (
	"fmt"
	"strings"
	"time"

	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/base/words"
	"gregor/internal/cli/screen"
	"gregor/internal/cli/tool"
)

const (
	barWidth = 16
	// In a file or a pipe the progress gets a line at each tenth of the way, and at least this often.
	lineInterval = 10 * time.Second
)

// progressBar shows how far a run is.
type progressBar struct {
	screen *screen.Screen

	printed time.Time // when the last line was printed, if there is no terminal
	tenths  int       // of the way, at that line
}

func (b *progressBar) show(p run.Progress, now time.Time) {
	if p.Moves == 0 && p.Waiting == "" {
		b.screen.SetStatus("")
		return
	}
	if b.screen.Terminal {
		b.screen.SetStatus(progressLine(p))
		return
	}
	tenths := report.Percent(p) / 10
	if tenths > b.tenths || now.Sub(b.printed) >= lineInterval {
		b.printed = now
		b.tenths = tenths
		b.screen.Line(progressLine(p))
	}
}

// progressLine has the most important first, because a narrow terminal cuts it.
func progressLine(p run.Progress) string {
	if p.Moves == 0 {
		return "Waiting for " + tool.Cell(p.Waiting)
	}
	percent := report.Percent(p)
	filled := barWidth * percent / 100
	var parts []string
	if p.Waiting != "" {
		parts = append(parts, "waiting for "+tool.Cell(p.Waiting))
	} else if p.Left >= 0 && percent < 100 {
		parts = append(parts, report.Time(p.Left)+" left")
	}
	parts = append(parts, fmt.Sprintf("%d/%d moves", p.MovesDone, p.Moves))
	if p.Bytes > 0 {
		parts = append(parts, words.Size(p.BytesDone)+" of "+words.Size(p.Bytes))
	}
	if p.Rate > 0 && percent < 100 {
		parts = append(parts, report.Rate(p.Rate))
	}
	return fmt.Sprintf("[%s%s] %3d%%  %s", strings.Repeat("#", filled), strings.Repeat(".", barWidth-filled), percent, strings.Join(parts, ", "))
}
