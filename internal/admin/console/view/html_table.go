package view

import (
	"cmp"
	"slices"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

func (t *Table) node() g.Node {
	pager := g.If(t.Range != "", h.P(h.Class("links"),
		h.Span(h.Class("muted"), g.Text(t.Range)),
		g.If(t.First != "", h.A(href(t.First), g.Text("First"))),
		g.If(t.Previous != "", h.A(href(t.Previous), g.Text("Previous"))),
		g.If(t.Next != "", h.A(href(t.Next), g.Text("Next"))),
		g.If(t.Last != "", h.A(href(t.Last), g.Text("Last"))),
	))
	return g.Group{g.If(t.isLong(), pager), t.rows(), pager}
}

func (t *Table) rows() g.Node {
	if len(t.Rows) == 0 && t.items > 0 {
		return empty("No " + t.Name + " match the filter.")
	}
	if len(t.Rows) == 0 {
		return empty("No " + t.Name + ".")
	}
	return h.Div(h.Class("scroll"), h.TabIndex("0"), h.Role("region"), h.Aria("label", t.Name), h.Table(
		h.THead(h.Tr(g.Map(t.Columns, t.heading))),
		h.TBody(g.Map(t.Rows, t.row)),
	))
}

func (t *Table) heading(name string) g.Node {
	if t.query == nil {
		return h.Th(h.Scope("col"), g.Text(name))
	}
	column := slices.Index(t.Columns, name)
	sorted, descending := t.sorting()
	direction := "ascending"
	if descending {
		direction = "descending"
	}
	return h.Th(h.Scope("col"), g.If(sorted == column, h.Aria("sort", direction)), h.A(href(t.sortURL(column)), g.Text(name)))
}

// row gives each cell the name of its column, which a narrow screen shows in place of the heading.
func (t *Table) row(r Row) g.Node {
	cells := make(g.Group, len(r))
	for i, c := range r {
		cells[i] = h.Td(g.Iff(i < len(t.Columns), func() g.Node { return h.Data("column", t.Columns[i]) }), c.node())
	}
	return h.Tr(cells)
}

func (c Cell) node() g.Node {
	return g.Group{c.own(), g.Map(c.More, func(more Cell) g.Node { return g.Group{g.Text(" "), more.node()} })}
}

func (c Cell) own() g.Node {
	var drawn g.Group
	if c.Percent != "" {
		drawn = append(drawn, h.Progress(h.Max("100"), h.Value(c.Percent), h.Aria("hidden", "true")))
	}
	if c.Points != "" {
		drawn = append(drawn, h.SVG(h.Class("trend"), g.Attr("viewBox", "0 0 90 22"), h.Aria("hidden", "true"),
			g.El("polyline", g.Attr("points", c.Points)),
		))
	}
	switch {
	case c.URL != "":
		return append(drawn, h.A(href(c.URL), g.If(c.Look != "", h.Class(c.Look)), g.Text(cmp.Or(c.Text, "(no name)"))))
	case c.Look != "":
		return append(drawn, h.Span(h.Class(c.Look), g.Text(c.Text)))
	}
	return append(drawn, g.Text(c.Text))
}
