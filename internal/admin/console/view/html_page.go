package view

import (
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// HTML renders the page as a complete document.
func (p *Page) HTML() string {
	return g.Group{h.Doctype(h.HTML(h.Lang("en"),
		h.Head(
			h.Meta(h.Charset("utf-8")),
			h.Meta(h.Name("viewport"), h.Content("width=device-width, initial-scale=1")),
			h.TitleEl(line(p.Title, 80), g.Text(" · gregor")),
			h.Link(h.Rel("icon"), href("/static/icon.svg")),
			h.Link(h.Rel("stylesheet"), href("/static/console.css")),
			h.Script(h.Defer(), h.Src("/static/console.js")),
			g.If(p.Reloads, h.NoScript(h.Meta(g.Attr("http-equiv", "refresh"), h.Content("1; url="+p.UpdateURL)))),
		),
		h.Body(h.A(h.Class("skip"), h.Href("#main"), g.Text("Skip to content")), p.header(), p.main()),
	))}.String()
}

func (p *Page) header() g.Node {
	return h.Header(
		h.A(h.Class("brand"), href("/"), h.Img(h.Src("/static/icon.svg"), h.Alt(""), h.Width("24"), h.Height("24")), g.Text("gregor")),
		g.If(len(p.Menu) > 0, h.Nav(h.Aria("label", "Main"), g.Map(p.Menu, Link.node))),
		g.If(p.User != "", h.Form(h.Method("post"), h.Action("/logout"), h.ID("logout"),
			h.Button(h.Class("quiet"), g.Text("Log out "), line(p.User, 40)),
		)),
	)
}

func (p *Page) main() g.Node {
	return h.Main(h.ID("main"), h.TabIndex("-1"), g.If(len(p.Menu) == 0, h.Class("narrow")),
		g.If(p.UpdateURL != "", h.Data("updates", p.UpdateURL)),
		g.If(p.Banner != "", h.P(h.Class("message warn banner"), g.Text(p.Banner))),
		h.Div(h.Class("title"),
			h.H1(line(p.Title, 300)),
			g.If(p.Live(), g.Group{
				h.Span(h.ID("status"), h.Role("status")),
				h.Button(h.ID("pause"), h.Class("quiet"), g.Attr("hidden"), g.Text("Pause")),
			}),
		),
		g.If(len(p.Tabs) > 0, h.Nav(h.Class("tabs"), h.Aria("label", "Pages"), g.Map(p.Tabs, Link.node))),
		g.If(p.Done != "", h.P(h.Class("message good"), h.Role("status"), g.Text(p.Done))),
		g.If(p.Problem != "", h.P(h.Class("message problem bad"), h.Role("alert"), line(p.Problem, 1000))),
		g.Map(p.Sections, func(s Section) g.Node { return h.Section(g.If(s.Live != "", h.ID(s.Live)), s.content()) }),
	)
}

// HTML renders the content of the section, without the enclosing element.
func (s Section) HTML() string { return s.content().String() }

func (s Section) content() g.Group {
	return g.Group{
		g.If(s.Title != "", h.H2(line(s.Title, 300))),
		g.Iff(s.Progress != nil, s.Progress.node),
		g.If(s.Note != "", h.P(h.Class("muted"), line(s.Note, 1000))),
		g.If(s.Problem != "", h.P(h.Class("message problem warn"), Cell{Text: Line(s.Problem, 1000), URL: s.ProblemURL}.node())),
		g.If(len(s.Facts) > 0, h.Dl(g.Map(s.Facts, Fact.node))),
		g.If(len(s.List) > 0, h.Ul(g.Map(s.List, func(sentence string) g.Node { return h.Li(line(sentence, 1000)) }))),
		g.Iff(s.Picture != nil, s.Picture.node),
		g.Iff(s.Table != nil, s.Table.node),
		g.If(s.Code != "", h.Pre(g.Text(s.Code))),
		g.If(s.Diff != "", h.Pre(h.Class("diff"), g.Map(slices.Collect(strings.Lines(s.Diff)), diffLine))),
		g.Iff(s.Form != nil, s.Form.node),
		g.If(len(s.Links) > 0, h.P(h.Class("links"), g.Map(s.Links, Link.node))),
	}
}

func diffLine(text string) g.Node {
	switch text[0] {
	case '+':
		return h.Ins(g.Text(text))
	case '-':
		return h.Del(g.Text(text))
	case '@':
		return h.Span(h.Class(Muted), g.Text(text))
	}
	return g.Text(text)
}

func (p *Progress) node() g.Node {
	return h.P(h.Class("progress"), h.Span(h.Class("nowrap"), p.Bar.node()), h.Span(h.Class(Muted), g.Text(p.Text)), p.Button.node())
}

func (f Fact) node() g.Node { return h.Div(h.Dt(g.Text(f.Name)), h.Dd(f.Value.node())) }

func (l Link) node() g.Node {
	return h.A(href(l.URL), g.If(l.Current, h.Aria("current", "page")), g.Text(l.Text))
}

// href returns the href attribute for a link. It drops addresses that do not start with a path or
// query, because a scheme such as javascript: can run code.
func href(address string) g.Node {
	return g.If(strings.HasPrefix(address, "/") || strings.HasPrefix(address, "?"), h.Href(address))
}

func line(s string, maxBytes int) g.Node { return g.Text(Line(s, maxBytes)) }

// empty returns the placeholder for a list without items.
func empty(text string) g.Node { return h.P(h.Class("empty"), g.Text(text)) }
