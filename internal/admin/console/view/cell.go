package view

import (
	"fmt"
	"html"
	"slices"
	"strconv"
)

// These are the CSS classes for Cell.Look.
const (
	Good  = "badge good"
	Warn  = "badge warn"
	Bad   = "badge bad"
	Muted = "muted"
	Code  = "code"
	Tag   = "tag"
)

// Cell is a displayed value in a Table or a Fact.
type Cell struct {
	Text, URL, Look string
	Percent         string // Percent, if set, draws a progress bar.
	Points          string // Points, if set, draws a sparkline through these SVG points.
	More            []Cell // More holds further values shown in the same table cell.

	words    string  // words is the text that filters search.
	order    float64 // order is the sort key if isNumber is set. Negative means unknown.
	isNumber bool
}

// Text returns a cell that shows v on a single line.
func Text(v any) Cell {
	text := fmt.Sprint(v)
	return Cell{Text: Line(text, 300), words: text}
}

// Label is like Text, but filters ignore the cell. Use it for text that most rows contain.
func Label(text string) Cell { return Text(text).FoundBy("") }

// Sentences is like Label, but has room for an explanation of a few sentences.
func Sentences(text string) Cell {
	c := Label(text)
	c.Text = Line(text, 1000)
	return c
}

// Bytes returns a cell with a size. A negative n means unknown.
func Bytes(n int64) Cell {
	if n < 0 {
		return Count(n)
	}
	return Label(Size(n)).As("nowrap").SortedAs(float64(n))
}

// Count returns a cell with a number. A negative number, which Kafka uses for "none", is shown as a
// dash.
func Count[N int | int32 | int64](n N) Cell {
	if n < 0 {
		return Label("–").As(Muted).SortedAs(-1)
	}
	return Cell{Text: Digits(int64(n))}.SortedAs(float64(n))
}

// Bar returns a cell with a progress bar for part out of whole.
func Bar(part, whole int64) Cell {
	if whole <= 0 {
		return Count(-1)
	}
	percent := strconv.Itoa(min(100, int(100*float64(part)/float64(whole))))
	return Cell{Text: percent + " %", Percent: percent}.SortedAs(float64(part) / float64(whole))
}

// Trend returns a cell with a sparkline of values, which must be ordered oldest first.
func Trend(values []int64) Cell {
	if len(values) < 2 {
		return Label("measuring").As(Muted).SortedAs(-1)
	}
	c := Label("steady").SortedAs(1)
	// Consumer lag is a sawtooth: it grows until a commit, and then drops. So compare the low
	// points of the older and the newer half of the recent values.
	recent := values[max(0, len(values)-20):]
	switch before, now := slices.Min(recent[:len(recent)/2]), slices.Min(recent[len(recent)/2:]); {
	case now > before:
		c = Text("rising").SortedAs(2)
	case now < before:
		c = Text("falling").SortedAs(0)
	}
	top := float64(max(1, slices.Max(values)))
	for i, v := range values {
		c.Points += fmt.Sprintf("%d,%d ", i*90/(len(values)-1), 20-int(18*float64(v)/top))
	}
	return c
}

// To makes the cell a link; see URL. It omits the link if the URL exceeds 2000 bytes, as it can for
// a long group name.
func (c Cell) To(path string, pairs ...string) Cell {
	if to := URL(path, pairs...); len(to) <= 2000 {
		c.URL = to
	}
	return c
}

// As returns the cell with the given CSS classes.
func (c Cell) As(look string) Cell {
	c.Look = look
	return c
}

// SortedAs makes the cell sort by n instead of its text. A negative n means unknown, and sorts last
// in both directions.
func (c Cell) SortedAs(n float64) Cell {
	c.order = n
	c.isNumber = true
	return c
}

// FoundBy sets the text that table filters search, in place of the cell's visible text.
func (c Cell) FoundBy(words string) Cell {
	c.words = words
	return c
}

// And returns c with further values appended, to be shown in the same table cell.
func (c Cell) And(more ...Cell) Cell {
	c.More = slices.Concat(c.More, more)
	return c
}

func (c Cell) htmlBytes() int {
	size := len(html.EscapeString(c.Text)) + len(c.URL) + len(c.Points)
	for _, more := range c.More {
		size += more.htmlBytes()
	}
	return size
}
