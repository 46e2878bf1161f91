package view

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
)

// filter holds the user's search words, in lower case. A table row is shown only if it contains all
// of them.
type filter []string

func filterOf(query url.Values) filter {
	const maxWords = 10
	words := strings.Fields(strings.ToLower(query.Get("filter")))
	return words[:min(len(words), maxWords)]
}

func (f filter) matches(text string) bool {
	text = strings.ToLower(text)
	return !slices.ContainsFunc(f, func(word string) bool { return !strings.Contains(text, word) })
}

// Filtered returns the items that match the page's search box: words(item) must contain every
// search word in the URL query.
func Filtered[T any](query url.Values, items []T, words func(T) string) []T {
	f := filterOf(query)
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return len(f) > 0 && !f.matches(words(item)) })
}

func (r Row) words() string {
	var all strings.Builder
	for _, c := range r {
		all.WriteString(c.words + " " + Row(c.More).words())
	}
	return all.String()
}

// AddFilter adds a search box to the page. It goes above the first paged table that has several
// rows, gets live updates, or is already filtered. If that table is long, AddFilter also adds links
// that jump to the forms below the table.
func (p *Page) AddFilter() {
	i := slices.IndexFunc(p.Sections, func(s Section) bool {
		return s.Table != nil && s.Table.query != nil && (s.Live != "" || s.Table.items > 1 || s.Table.query.Has("filter"))
	})
	if i < 0 {
		return
	}
	query := p.Sections[i].Table.query
	section := Ask("Filter", Input("filter", "Rows contain", query.Get("filter"), ""))
	section.Form.ID = "filter"
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if name != "filter" && name != "done" && !strings.HasPrefix(name, "skip-") {
			section.Form.Fields = append(section.Form.Fields, Hidden(name, query.Get(name)))
		}
	}
	for _, below := range p.Sections[i:] {
		if below.Form != nil && p.Sections[i].Table.isLong() {
			section.Links = append(section.Links, Link{Text: below.Title + " ↓", URL: With(query) + "#" + below.Form.Action})
		}
	}
	p.Sections = slices.Insert(p.Sections, i, section)
}

// sorting returns the column that the query sorts by, or -1.
func (t *Table) sorting() (column int, descending bool) {
	name, descending := strings.CutPrefix(t.query.Get("sort-"+t.Name), "-")
	return slices.Index(t.Columns, name), descending
}

// sortURL returns the link that sorts by column, or that reverses the order if the table is already
// sorted by it. Numeric columns start in descending order.
func (t *Table) sortURL(column int) string {
	descending := t.Rows[0][column].isNumber
	if sorted, was := t.sorting(); sorted == column {
		descending = !was
	}
	by := t.Columns[column]
	if descending {
		by = "-" + by
	}
	return With(t.query, "sort-"+t.Name, by, "skip-"+t.Name, "0")
}

// arrange filters and sorts. Equal items keep their order, so that pages do not overlap.
func arrange[T any](t *Table, items []T, row func(T) Row) []T {
	items = Filtered(t.query, items, func(item T) string { return row(item).words() })
	column, descending := t.sorting()
	if column < 0 {
		return items
	}
	keys, order := make([]Cell, len(items)), make([]int, len(items))
	for i, item := range items {
		keys[i] = row(item)[column]
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(compareCells(&keys[a], &keys[b], descending), a-b) })
	sorted := make([]T, len(items))
	for i, from := range order {
		sorted[i] = items[from]
	}
	return sorted
}

func compareCells(a, b *Cell, descending bool) int {
	if a.order < 0 || b.order < 0 {
		return cmp.Compare(b.order, a.order)
	}
	if descending {
		a, b = b, a
	}
	return cmp.Or(cmp.Compare(a.order, b.order), CompareTexts(a.Text, b.Text))
}

// CompareTexts compares strings in natural order, ignoring case: topic-9 sorts before topic-10.
func CompareTexts(a, b string) int {
	const digits = "0123456789"
	a, b = strings.ToLower(a), strings.ToLower(b)
	for a != "" && b != "" {
		order, restA, restB := cmp.Compare(a[0], b[0]), a[1:], b[1:]
		if isDigit(a[0]) && isDigit(b[0]) {
			restA, restB = strings.TrimLeft(a, digits), strings.TrimLeft(b, digits)
			order = compareDigits(a[:len(a)-len(restA)], b[:len(b)-len(restB)])
		}
		if order != 0 {
			return order
		}
		a, b = restA, restB
	}
	return len(a) - len(b)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func compareDigits(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(len(a)-len(b), cmp.Compare(a, b))
}
