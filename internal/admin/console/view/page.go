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
	User       string // User is the logged-in user, if any.
	Banner     string // a warning above every page
	Done       string // Done is the success message of the last action.
	Problem    string
	Sections   []Section

	UpdateURL string // UpdateURL is where updates come from, if not from the page's own address.
	Reloads   bool   // Reloads makes a browser without JavaScript load UpdateURL after a moment.
	Final     bool   // Final is set if the live sections will not change again.
}

// Add appends sections.
func (p *Page) Add(s ...Section) { p.Sections = append(p.Sections, s...) }

// Live reports whether the page has a section that updates itself.
func (p *Page) Live() bool {
	return !p.Final && slices.ContainsFunc(p.Sections, func(s Section) bool { return s.Live != "" })
}

// Refill fills a rejected form with the values that the user submitted, except for passwords.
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

// URL builds a URL from a path and from query parameters, given as name-value pairs. Put the names
// of topics, groups and the like in the query. In the path, a browser would rewrite a name such as
// "..".
func URL(path string, pairs ...string) string {
	q := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		q.Set(pair[0], pair[1])
	}
	return path + "?" + q.Encode()
}

// Section is a part of a page. Only its non-empty fields are rendered.
type Section struct {
	// If Live is set, the section updates itself in the browser, and Live is its element id. Such a
	// section must not have a form.
	Live       string
	Title      string
	Note       string
	Problem    string
	ProblemURL string // ProblemURL links to details of the problem.
	Progress   *Progress
	Facts      []Fact
	List       []string // List is shown as bullet points.
	Picture    *Picture
	Table      *Table
	Diff       string // Diff is a unified diff.
	Code       string
	Form       *Form
	Links      []Link
}

// Progress shows how far some work has come, with a button that stops or continues the work.
type Progress struct {
	Bar    Cell
	Text   string
	Button Link
}

// Fact is a value that a page shows next to a label.
type Fact struct {
	Name  string
	Value Cell
}

// NewFact returns a Fact with the given label and value.
func NewFact(name string, value Cell) Fact { return Fact{name, value} }

// Form is an HTML form, which is submitted to the URL of its own page.
type Form struct {
	Action string // Action names the action to POST. If it is empty, the form uses GET.
	Trial  string // Trial names the action of an optional "Only check" button.
	ID     string // ID is the element id. It is needed if a page has two GET forms.
	Button string
	Fields []Field
	// If Confirm is set, the user must type this text to submit the form; see [Confirmation].
	Confirm string
	// ConfirmFor is set if only some inputs need confirmation. It describes them to the user, as in
	// "a value that removes records sooner".
	ConfirmFor string
}

// Confirmation returns the text that a user must type to confirm an action on name. Long names are
// shortened, and invisible characters are escaped.
func Confirmation(name string) string {
	if typed := strings.Join(strings.Fields(strings.TrimSuffix(Line(name, 60), "…")), " "); typed != "" {
		return typed
	}
	return "unnamed"
}

// Field is an input of a form.
type Field struct {
	Type, Name, Label, Value, Hint string
	Rows                           int // Rows is the height of a text area.
	Choices                        []string
}

// Input returns a single-line text field. hint is its placeholder.
func Input(name, label, value, hint string) Field {
	return Field{Type: "text", Name: name, Label: label, Value: value, Hint: hint}
}

// Area returns a multi-line text field.
func Area(name, label, hint string) Field {
	return Field{Type: "area", Name: name, Label: label, Hint: hint}
}

// Password returns a password field, which the console never prefills.
func Password() Field { return Field{Type: "password", Name: "password", Label: "Password"} }

// Choice returns a drop-down list with value preselected.
func Choice(name, label, value string, choices ...string) Field {
	return Field{Name: name, Label: label, Value: value, Choices: choices}
}

// Hidden returns a hidden field.
func Hidden(name, value string) Field { return Field{Type: "hidden", Name: name, Value: value} }

// Ask returns a section with a GET form, which changes nothing.
func Ask(button string, fields ...Field) Section {
	return Section{Form: &Form{Button: button, Fields: fields}}
}

// Act returns a section with a POST form that runs an action.
func Act(action, title, note string, fields ...Field) Section {
	return Section{Title: title, Note: note, Form: &Form{Action: action, Button: title, Fields: fields}}
}

// Confirmed makes the user type the given name to confirm the section's form. The form's handler
// must verify the input.
func (s Section) Confirmed(name string) Section {
	s.Form.Confirm = Confirmation(name)
	return s
}
