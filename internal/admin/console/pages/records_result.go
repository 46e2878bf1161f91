package pages

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/search"
	"gregor/internal/admin/console/view"
)

// briefSearch is how long a search that is normally quick may take before its progress is shown.
const briefSearch = 3 * time.Second

// show adds what a search has found so far. It returns the error that has ended the search.
func (l *recordList) show(page *view.Page, result search.Result) error {
	page.UpdateURL = view.With(l.address, searchParameter, l.searchID)
	page.Reloads = result.Unfinished && !result.Stopped
	page.Final = result.Stopped || !result.Unfinished && !l.follows()
	section := view.Section{Live: "records", Table: recordTable(), Links: l.links(result)}
	for _, m := range result.Matches {
		section.Table.Rows = append(section.Table.Rows, m.Row)
	}
	switch {
	case result.Unfinished && (result.Stopped || !result.Follows || time.Since(result.Began) > briefSearch):
		section.Progress = l.progress(result)
	case result.Err == nil:
		section.Note = l.summary(result)
	}
	if len(result.Matches) == 0 && section.Note == "" {
		section.Table = nil // It is too early to say that there are no records.
	}
	l.warn(&section, result)
	page.Add(section)
	return result.Err
}

func (l *recordList) progress(result search.Result) *view.Progress {
	p := &view.Progress{
		Bar: view.Bar(result.Passed, max(1, result.Total)), Text: "Searching",
		Button: view.Link{Text: "Stop", URL: view.With(l.address, searchParameter, l.searchID, stopParameter, "true")},
	}
	if result.Stopped {
		p.Text = "The search is stopped"
		p.Button = view.Link{Text: "Continue", URL: view.With(l.address, searchParameter, l.searchID)}
	}
	if result.Total > 0 {
		p.Text += fmt.Sprintf(": %s of %s offsets read, %d found.",
			view.Digits(result.Passed), view.Digits(result.Total), len(result.Matches))
	}
	return p
}

func (l *recordList) summary(result search.Result) string {
	text := "Oldest first."
	switch {
	case l.follows() && !result.Stopped:
		text = "The newest records, as they arrive."
	case l.from() == "newest":
		text = "Newest first."
	}
	isLeftOut := func(p *cluster.Partition) bool { return !result.Covers(p.Partition) }
	hasGuessed := result.Guesses != search.Guesses{}
	switch {
	case result.LacksSchema || hasGuessed || len(result.Skipped) > 0 || slices.ContainsFunc(l.partitions, isLeftOut):
		text += " The search is incomplete."
	case result.Next == nil && (l.hasFilter() || !l.follows()):
		text += " The search has reached the end."
	}
	return text
}

// warn says why matches may be missing.
func (l *recordList) warn(section *view.Section, result search.Result) {
	for _, p := range l.partitions {
		if !result.Covers(p.Partition) || l.follows() && p.End < 0 {
			warnUnreachable(section, p)
		}
	}
	if result.Err != nil && l.Live { // A page that is loaded has the error at its top.
		section.Problem += " The search has failed: " + problem(result.Err)
	}
	if len(result.Skipped) > 0 {
		section.Problem += " Some records are skipped, which gregor consume may read: " + strings.Join(result.Skipped, "; ") + "."
	}
	if result.NotDecoded != "" {
		section.Problem += " Some records are not decoded, so a search sees only their bytes. " + result.NotDecoded
	}
	if result.Guesses.UncertainType {
		section.Problem += ` Some records have an uncertain Protobuf type, so a search may miss them. ` +
			`Their member "@mayAlsoBe" names the other types.`
	}
	if result.Guesses.MayHaveSchema {
		section.Problem += " Some keys or values are taken for numbers or UUIDs, but may have a schema, and this console has no " +
			"schema registry. If they have a schema, a search may miss them. Otherwise choose their decoder."
	}
	if result.Guesses.NumberType {
		section.Problem += " Whether some records match depends on a type that is only guessed. Choose it under Key as or Value as."
	}
	section.Problem = strings.TrimSpace(section.Problem)
}

func (l *recordList) links(result search.Result) (links []view.Link) {
	firstPage := view.Without(l.address, afterParameter)
	if l.Query.Has(afterParameter) {
		links = append(links, view.Link{Text: "First page", URL: view.With(firstPage)})
	}
	if result.Next != nil {
		next := view.Link{Text: "Continue", URL: view.With(firstPage, afterParameter, l.Searches.Cursors.Token(l.topic.ID, *result.Next))}
		if l.from() == "newest" {
			next.Text = "Older"
		}
		links = append(links, next)
	}
	if len(result.Matches) > 0 {
		links = append(links,
			view.Link{Text: "Export all as JSON", URL: view.With(firstPage, exportParameter, "json")},
			view.Link{Text: "Export all as CSV", URL: view.With(firstPage, exportParameter, "csv")})
	}
	return links
}
