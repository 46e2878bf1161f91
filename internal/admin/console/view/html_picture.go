package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

func (p *Picture) node() g.Node {
	legend := func(role, meaning string) g.Node {
		return h.Span(h.B(h.Class("chip "+role), g.Text("0")), g.Text(" "+meaning))
	}
	return g.Group{
		h.Div(h.Class("picture"),
			h.SVG(h.Class("wires"), h.Aria("hidden", "true")),
			h.Div(h.Class("column producers"), h.H2(g.Text("Producers")),
				g.Map(p.Producers, Box.node),
				g.If(len(p.Producers) == 0, empty(p.Idle)),
			),
			h.Div(h.Class("column brokers"), h.H2(g.Text("Brokers")),
				g.Map(p.Brokers, Box.node),
				h.A(h.Class("metadata"), href("/controllers"), g.Text(p.Metadata)),
			),
			h.Div(h.Class("column groups"), h.H2(g.Text("Groups")),
				g.Map(p.Groups, Group.node),
				g.If(len(p.Groups) == 0, empty("No group reads these topics.")),
			),
		),
		h.P(h.Class("legend c0"), h.Aria("hidden", "true"),
			legend("leader", "leads partition 0"), legend("follower", "follows, in sync"),
			legend("behind", "is behind"), legend("offline", "is offline"),
		),
	}
}

func (group Group) node() g.Node {
	return h.Div(h.Class("group"),
		h.Div(h.Class("head"), h.H3(group.Name.node()), h.Span(g.Text(group.Detail))),
		g.Map(group.Members, Box.node),
	)
}

func (b Box) node() g.Node {
	class := "box"
	if b.Down {
		class += " down"
	}
	var wires strings.Builder
	// Sort for stable output. A section that updates itself is sent to the browser again whenever
	// its HTML changes.
	for _, broker := range slices.Sorted(maps.Keys(b.Wires)) {
		fmt.Fprintf(&wires, "%d:%t ", broker, b.Wires[broker])
	}
	return h.Div(h.Class(class), g.If(b.ID != "", h.ID(b.ID)), h.Data("wires", wires.String()),
		h.Div(h.Class("head"), h.Strong(b.Name.node()), h.Span(b.Detail.node())),
		g.Map(b.Lanes, Lane.node),
	)
}

func (l Lane) node() g.Node {
	return h.Div(h.Class(fmt.Sprintf("lane c%d", l.Colour)), l.Topic.node(), h.Span(g.Map(l.Chips, Chip.node)))
}

func (c Chip) node() g.Node {
	class, title := h.Class("chip "+c.Role), h.Title(fmt.Sprintf("partition %d %s", c.Partition, c.Role))
	if c.URL != "" {
		return h.A(class, title, href(c.URL), g.Textf("%d", c.Partition))
	}
	return h.B(class, title, h.Role("img"), g.Textf("%d", c.Partition))
}
