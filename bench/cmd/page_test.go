package main

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/bench/cases"
	"gregor/bench/cases/production"
	"gregor/bench/distant"
	"gregor/bench/harness"
)

// The table in docs/performance.md must match docs/performance/figures.json. Run `make bench-page`
// to regenerate it.
func TestPage(t *testing.T) {
	const document, figures = "../../docs/performance.md", "../../docs/performance/figures.json"
	r, err := harness.ReadReport(figures)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	want, err := page(string(text), r, "gregor")
	if err != nil {
		t.Fatal(err)
	}
	if want != string(text) {
		t.Errorf("%s is not what %s says; run make bench-page", document, figures)
	}
	for _, l := range cases.Page {
		if !strings.Contains(want, "| "+l.Text+" | ") {
			t.Errorf("%q is not in the table: the case %s was not measured", l.Text, l.Case)
		}
	}
}

// Each table row and each performance goal must refer to an existing benchmark case, and to a
// metric that the case reports.
func TestLines(t *testing.T) {
	all := cases.All()
	lines := slices.Concat(cases.Page, production.Page)
	for _, g := range production.Goals {
		lines = append(lines, harness.Line{Text: g.Text, Case: g.Case, Figure: g.Figure},
			harness.Line{Text: g.Text, Case: cmp.Or(g.ByCase, g.Case), Figure: cmp.Or(g.ByFigure, g.Figure)})
	}
	for _, l := range lines {
		i := slices.IndexFunc(all, func(c harness.Case) bool { return c.Name == l.Case })
		if i < 0 || l.Figure != all[i].Main && !slices.Contains(all[i].Show, l.Figure) {
			t.Errorf("%q: the case %s has no figure %q", l.Text, l.Case, l.Figure)
		}
	}
}

func TestThePageGetsTheDistantTableWithItsFigures(t *testing.T) {
	text, err := os.ReadFile("../../docs/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	row := distant.Goals(distant.Default).Rows()[0]
	r := harness.Report{Cases: []harness.Outcome{{Name: row.Case, Columns: []harness.Column{
		{Server: "gregor", Runs: []harness.Figures{{row.Figure: 1.07}}},
	}}}}
	got, err := page(string(text), r, "gregor")
	if want := "| " + row.Text + " | 1.07 round trips |"; err != nil || !strings.Contains(got, want) {
		t.Errorf("got the error %v, or a page without %q", err, want)
	}
}

// TestDocumentWithoutMeasuring generates a results page from a saved JSON file, without running any
// benchmark.
func TestDocumentWithoutMeasuring(t *testing.T) {
	document := t.TempDir() + "/page.md"
	const empty = "<!-- bench production -->\n<!-- /bench -->\n<!-- bench distant -->\n<!-- /bench -->\n" +
		"<!-- bench mirror -->\n<!-- /bench -->\n<!-- bench ratios -->\n<!-- /bench -->\n"
	if err := os.WriteFile(document, []byte(empty), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), []string{"-cases", "", "-json", "../../docs/performance/figures.json", "-document", document}); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(document)
	if err != nil || !strings.Contains(string(got), "| gregor | Apache Kafka |") || !strings.Contains(string(got), cases.Page[0].Text) {
		t.Errorf("%v\n%s", err, got)
	}
}
