package view

import (
	"net/url"
	"slices"
	"strings"
)

// Page is one page of the console.
type Page struct {
	Title      string
	Menu, Tabs []Link
	User       string // who is logged in
	Banner     string // a warning above every page
	Done       string // what the last action did
	Problem    string
	Sections   []Section
}

// Add appends sections.
func (p *Page) Add(s ...Section) { p.Sections = append(p.Sections, s...) }

// Live reports whether the page has a section that updates itself.
func (p *Page) Live() bool {
	return slices.ContainsFunc(p.Sections, func(s Section) bool { return s.Live != "" })
}

// Refill puts what the user has typed back into the form that was refused, except for passwords.
func (p *Page) Refill(typed url.Values) {
	for _, s := range p.Sections {
		if s.Form == nil || !slices.Contains(typed["action"], s.Form.Action) {
			continue
		}
		for i, f := range s.Form.Fields {
			if f.Type != "password" && f.Type != "hidden" {
				s.Form.Fields[i].Value = typed.Get(f.Name)
			}
		}
	}
}

// Link leads to a page.
type Link struct {
	Text, URL string
	Current   bool
}

// URL is a path with pairs of names and values. Foreign names are always in the query, because browsers rewrite paths like "..".
func URL(path string, pairs ...string) string {
	q := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		q.Set(pair[0], pair[1])
	}
	return path + "?" + q.Encode()
}

// Section is a part of a page. It shows the fields that are set.
type Section struct {
	Live       string // the id of a section that updates itself; it must have no form
	Title      string
	Note       string
	Problem    string
	ProblemURL string // leads to what the problem means
	Facts      []Fact
	List       []string // sentences
	Picture    *Picture
	Table      *Table
	Diff       string // in the unified format
	Code       string
	Form       *Form
	Links      []Link
}

// Fact is a figure with its name.
type Fact struct {
	Name  string
	Value Cell
}

// NewFact names a figure.
func NewFact(name string, value Cell) Fact { return Fact{name, value} }

// Form is sent to the address of its page.
type Form struct {
	Action  string // empty: the form only asks, with GET
	Trial   string // the action of a second button, which only checks
	ID      string // for a second form that asks
	Button  string
	Fields  []Field
	Confirm string // what the user must type, from Confirmation
	// ConfirmFor names the values that need the confirmation, if not all do.
	ConfirmFor string
}

// Confirmation is a name in a form that can be typed, whatever characters it has.
func Confirmation(name string) string {
	if typed := strings.Join(strings.Fields(strings.TrimSuffix(Line(name, 60), "…")), " "); typed != "" {
		return typed
	}
	return "unnamed"
}

// Field is an input of a form.
type Field struct {
	Type, Name, Label, Value, Hint string
	Rows                           int // of an area
	Choices                        []string
}

// Input is one line of text. The hint is shown while it is empty.
func Input(name, label, value, hint string) Field {
	return Field{Type: "text", Name: name, Label: label, Value: value, Hint: hint}
}

// Area is several lines of text.
func Area(name, label, hint string) Field {
	return Field{Type: "area", Name: name, Label: label, Hint: hint}
}

// Password is an input that is never filled in by the console.
func Password() Field { return Field{Type: "password", Name: "password", Label: "Password"} }

// Choice is one of some values.
func Choice(name, label, value string, choices ...string) Field {
	return Field{Name: name, Label: label, Value: value, Choices: choices}
}

// Hidden is a value that is passed on.
func Hidden(name, value string) Field { return Field{Type: "hidden", Name: name, Value: value} }

// Ask is a section with a form that changes nothing.
func Ask(button string, fields ...Field) Section {
	return Section{Form: &Form{Button: button, Fields: fields}}
}

// Act is a section with a form that runs an action.
func Act(action, title, note string, fields ...Field) Section {
	return Section{Title: title, Note: note, Form: &Form{Action: action, Button: title, Fields: fields}}
}

// Confirmed has the section's form ask for a name. The action must check it.
func (s Section) Confirmed(name string) Section {
	s.Form.Confirm = Confirmation(name)
	return s
}
