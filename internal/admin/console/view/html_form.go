package view

import (
	"cmp"
	"crypto/rand"
	"strconv"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"
)

// FormID names a hidden field of each form that runs an action. Its value is new in each rendering,
// so that the server can tell a repeated request from a second change.
const FormID = "form-id"

func (f *Form) node() g.Node {
	acts, confirms := f.Action != "", f.Confirm != ""
	// The action "#" empties the URL's fragment, so that the response is shown from the top. A GET
	// form must drop the fragment, or else a browser with the same query would only scroll.
	return h.Form(g.If(acts, h.Method("post")), g.If(acts, h.Action("#")), g.If(!acts, h.Action("?")),
		h.ID(cmp.Or(f.ID, f.Action, "ask")), g.Attr("autocapitalize", "off"), g.Attr("spellcheck", "false"),
		g.Map(f.Fields, Field.node),
		g.If(confirms, h.Label(
			h.Span(g.Text("Type "), h.Kbd(g.Text(f.Confirm)), g.Text(" to confirm"), g.If(f.ConfirmFor != "", g.Text(" "+f.ConfirmFor))),
			h.Input(h.Name("confirm"), g.If(f.ConfirmFor == "", h.Required()), h.AutoComplete("off")),
		)),
		h.Button(g.If(confirms, h.Class("danger")), g.If(!confirms && !acts, h.Class("quiet")), g.Text(f.Button)),
		g.If(f.Trial != "", h.Button(h.Class("quiet"), h.Name("action"), h.Value(f.Trial), g.Text("Only check"))),
		// The "Only check" button also submits a value named "action". The first value wins, so
		// this hidden field must come after the button.
		g.If(acts, Hidden("action", f.Action).node()),
		g.If(acts, Hidden(FormID, rand.Text()).node()),
	)
}

func (f Field) node() g.Node {
	switch {
	case len(f.Choices) > 0:
		return h.Label(g.Text(f.Label), h.Select(h.Name(f.Name), g.Map(f.Choices, func(choice string) g.Node {
			return h.Option(h.Value(choice), g.If(choice == f.Value, h.Selected()), g.Text(choice))
		})))
	case f.Type == "hidden":
		return h.Input(h.Type(f.Type), h.Name(f.Name), h.Value(f.Value))
	case f.Type == "area":
		return h.Label(h.Class("wide"), g.Text(f.Label),
			h.Textarea(h.Name(f.Name), h.Rows(strconv.Itoa(cmp.Or(f.Rows, 2))), h.Placeholder(f.Hint), g.Text(f.Value)))
	}
	return h.Label(g.Text(f.Label), h.Input(h.Type(f.Type), h.Name(f.Name), h.Value(f.Value), h.Placeholder(f.Hint)))
}
