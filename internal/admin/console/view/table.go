package view

import (
	"fmt"
	"maps"
	"net/url"
	"strconv"
	"strings"
)

const (
	// PageRows is the most rows that a table shows.
	PageRows = 50
	// tableBytes limits the total size of the cells on one page of a table.
	tableBytes = 48 << 10
)

// Row is a row of a table.
type Row []Cell

// Table is one page of rows.
type Table struct {
	Name                        string // Name is a plural noun for the rows, such as "topics".
	Columns                     []string
	Rows                        []Row
	Range                       string
	First, Previous, Next, Last string

	query url.Values // query is nil unless the table was built by Paged.
	items int        // items is the number of rows before filtering.
}

// Paged returns the page of items that query selects. columns contains the headings, separated by
// ", ". The query parameters are:
//
//	filter=WORDS       keep rows that contain all words; applies to all tables on the page
//	sort-NAME=COLUMN   sort by this column; -COLUMN sorts in descending order
//	skip-NAME=N        skip the first N rows
//
// To sort or filter, Paged calls row for every item, so row must not query the cluster.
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

// Needed returns the items that [Paged] will display or sort, so that the caller can fetch details
// for only those. The function argument must return all searchable text of an item's row.
func Needed[T any](query url.Values, name string, items []T, words func(T) string) []T {
	items = Filtered(query, items, words)
	if query.Get("sort-"+name) != "" {
		return items
	}
	items = items[skipped(query, name, len(items)):]
	return items[:min(len(items), PageRows)]
}

// skipped returns the index of the first row to show. If the requested index is past the end, it
// returns the start of the last page.
func skipped(query url.Values, name string, rows int) int {
	first, _ := strconv.Atoi(query.Get("skip-" + name))
	if first >= rows {
		return lastPage(rows)
	}
	return max(0, first)
}

// isLong reports whether the table is likely to push the content below it off the screen.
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

// With returns a URL for the current page with some query values replaced. It drops the success
// message of the last action.
func With(query url.Values, pairs ...string) string {
	var kept []string
	for name := range query {
		if name != "done" {
			kept = append(kept, name, query.Get(name))
		}
	}
	return URL("", append(kept, pairs...)...)
}

// Without returns a copy of query that lacks the named parameters.
func Without(query url.Values, names ...string) url.Values {
	query = maps.Clone(query)
	for _, name := range names {
		query.Del(name)
	}
	return query
}
