package view

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

const (
	// PageRows is the most rows that a table shows.
	PageRows   = 50
	tableBytes = 48 << 10 // a table ends with the row that reaches this size
)

// Row is a row of a table.
type Row []Cell

// Table is one page of rows.
type Table struct {
	Name                        string // what the rows are, in the plural
	Columns                     []string
	Rows                        []Row
	Range                       string
	First, Previous, Next, Last string

	query url.Values // nil unless it is from Paged
	items int        // before the filter
}

// Paged makes the page of a list that the query asks for. Commas separate the columns.
//
//	filter=WORDS       the rows that have all these words; it counts for all lists of a page
//	sort-NAME=COLUMN   their order; descending with -COLUMN
//	skip-NAME=N        where the page begins
//
// To sort or filter it calls row for every item, so row must not ask the cluster.
func Paged[T any](query url.Values, name, columns string, items []T, row func(T) Row) *Table {
	t := &Table{Name: name, Columns: strings.Split(columns, ", "), query: query, items: len(items)}
	items = arrange(t, items, row)
	first := skipped(query, name, len(items))
	for size := 0; first+len(t.Rows) < len(items) && len(t.Rows) < PageRows && size < tableBytes; {
		r := row(items[first+len(t.Rows)])
		for _, c := range r {
			size += c.htmlBytes()
		}
		t.Rows = append(t.Rows, r)
	}
	t.linkPages(first, len(items))
	return t
}

// Needed returns the items whose details Paged needs, for a list that has to ask for each item. The filter must find only words(item).
func Needed[T any](query url.Values, name string, items []T, words func(T) string) []T {
	items = Filtered(query, items, words)
	if query.Get("sort-"+name) != "" {
		return items
	}
	items = items[skipped(query, name, len(items)):]
	return items[:min(len(items), PageRows)]
}

// skipped is where the page begins. If the list has become shorter than that, it is the last page.
func skipped(query url.Values, name string, rows int) int {
	first, _ := strconv.Atoi(query.Get("skip-" + name))
	if first >= rows {
		return lastPage(rows)
	}
	return max(0, first)
}

// isLong reports whether what follows the table is out of sight.
func (t *Table) isLong() bool { return len(t.Rows) > 15 }

func lastPage(rows int) int { return (rows - 1) / PageRows * PageRows }

func (t *Table) linkPages(first, rows int) {
	from := func(row int) string { return With(t.query, "skip-"+t.Name, strconv.Itoa(row)) }
	next := first + len(t.Rows)
	if first > 0 {
		t.First = from(0)
		t.Previous = from(max(0, first-PageRows))
	}
	if next < rows {
		t.Next = from(next)
		t.Last = from(max(next, lastPage(rows)))
	}
	if len(t.Rows) == t.items || rows == 0 {
		return
	}
	t.Range = fmt.Sprintf("%s to %s of %s", Digits(int64(first+1)), Digits(int64(next)), Digits(int64(rows)))
	if rows < t.items {
		t.Range += " that match, among " + Digits(int64(t.items))
	}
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
