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
	// lineInterval is the longest time between two progress lines if the output is not a terminal.
	// A line is also printed after each 10% of progress.
	lineInterval = 10 * time.Second
)

// progressBar displays the progress of the replica moves.
type progressBar struct {
	screen *screen.Screen

	// printed is when the last progress line was printed. It is used only without a terminal.
	printed time.Time
	// tenths is the progress, from 0 to 10, when the last line was printed.
	tenths int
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

// progressLine formats the progress. The most important figures come first, because a narrow
// terminal truncates the line.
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
	return fmt.Sprintf("[%s%s] %3d%%  %s", strings.Repeat("#", filled),
		strings.Repeat(".", barWidth-filled), percent, strings.Join(parts, ", "))
}
