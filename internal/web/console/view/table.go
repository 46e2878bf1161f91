package view

import (
	"fmt"
	"html"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const (
	// PageRows is the most rows that a table shows.
	PageRows   = 50
	tableBytes = 48 << 10 // a table ends with the row that reaches this size
)

// The looks of a cell.
const (
	Good  = "badge good"
	Warn  = "badge warn"
	Bad   = "badge bad"
	Muted = "muted"
	Code  = "code"
)

// Cell is a value in a table or a fact.
type Cell struct {
	Text, URL, Look string
	Percent         string // draws a bar
	Points          string // draws a line
}

// Text is a cell with any value, on one line.
func Text(v any) Cell { return Cell{Text: Line(fmt.Sprint(v), 300)} }

// Count is a cell with a number. Kafka's negative numbers mean that there is none.
func Count[N int | int32 | int64](n N) Cell {
	if n < 0 {
		return Text("–").As(Muted)
	}
	return Cell{Text: Digits(int64(n))}
}

// Bar is a cell with a part of a whole.
func Bar(part, whole int64) Cell {
	if whole <= 0 {
		return Count(-1)
	}
	percent := strconv.Itoa(min(100, int(100*float64(part)/float64(whole))))
	return Cell{Text: percent + " %", Percent: percent}
}

// Trend is a cell with values over time, the oldest first.
func Trend(values []int64) Cell {
	if len(values) < 2 {
		return Text("measuring").As(Muted)
	}
	c := Text("steady")
	// Lag grows between two commits and then drops, so the low points are compared.
	recent := values[max(0, len(values)-20):]
	switch before, now := slices.Min(recent[:len(recent)/2]), slices.Min(recent[len(recent)/2:]); {
	case now > before:
		c = Text("rising")
	case now < before:
		c = Text("falling")
	}
	top := float64(max(1, slices.Max(values)))
	for i, v := range values {
		c.Points += fmt.Sprintf("%d,%d ", i*90/(len(values)-1), 20-int(18*float64(v)/top))
	}
	return c
}

// To makes the cell a link; see URL. A name of thousands of characters, which Kafka allows for groups, gets no link.
func (c Cell) To(path string, pairs ...string) Cell {
	if to := URL(path, pairs...); len(to) <= 2000 {
		c.URL = to
	}
	return c
}

// As gives the cell a look.
func (c Cell) As(look string) Cell {
	c.Look = look
	return c
}

// Row is a row of a table.
type Row []Cell

// Table is one page of rows.
type Table struct {
	Name           string // what the rows are, in the plural
	Columns        []string
	Rows           []Row
	Range          string
	Previous, Next string
}

// Paged makes the page of a table that the query asks for. It calls row only for items on that page. Commas separate the columns.
func Paged[T any](query url.Values, name, columns string, items []T, row func(T) Row) *Table {
	t := &Table{Name: name, Columns: strings.Split(columns, ", ")}
	key := "skip-" + name
	first, _ := strconv.Atoi(query.Get(key))
	first = max(0, min(first, len(items)-1))
	next := first
	for size := 0; next < len(items) && next-first < PageRows && size < tableBytes; next++ {
		r := row(items[next])
		for _, c := range r {
			size += len(html.EscapeString(c.Text)) + len(c.URL) + len(c.Points)
		}
		t.Rows = append(t.Rows, r)
	}
	if first > 0 {
		t.Previous = With(query, key, strconv.Itoa(max(0, first-PageRows)))
	}
	if next < len(items) {
		t.Next = With(query, key, strconv.Itoa(next))
	}
	if len(t.Rows) < len(items) {
		t.Range = fmt.Sprintf("%d to %d of %s", first+1, next, Digits(int64(len(items))))
	}
	return t
}

// With is the address of the same page with some values changed, and without the message of the last action.
func With(query url.Values, pairs ...string) string {
	var kept []string
	for name := range query {
		if name != "done" {
			kept = append(kept, name, query.Get(name))
		}
	}
	return URL("", append(kept, pairs...)...)
}
