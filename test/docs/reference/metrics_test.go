package reference

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/base/metrics"
	"gregor/internal/network/refusal"
	"gregor/test/kit/generated"
)

func TestMetricsPageIsCurrent(t *testing.T) {
	var contents, tables strings.Builder
	for _, subject := range metrics.Catalog() {
		anchor := strings.NewReplacer(" ", "-", ",", "", ":", "").Replace(strings.ToLower(subject.Title))
		fmt.Fprintf(&contents, "- [%s](#%s)\n", subject.Title, anchor)
		fmt.Fprintf(&tables, "## %s\n\n%s", subject.Title, generated.Paragraph(subject.About))
		tables.WriteString("| metric | type | unit | labels | meaning |\n|---|---|---|---|---|\n")
		for _, m := range subject.Metrics {
			labels := codeList(strings.Fields(m.Labels))
			fmt.Fprintf(&tables, "| `%s` | %s | %s | %s | %s |\n", m.Name, m.Type, m.Unit, labels, generated.Cell(m.Help))
		}
		tables.WriteString("\n")
	}
	tables.WriteString("## Reasons for refusals\n\n" +
		"These are the values of the label `reason` of `gregor_refusals_total` and `gregor_topic_refusals_total`.\n\n" +
		"| reason | meaning | what to do |\n|---|---|---|\n")
	for _, d := range refusal.Reasons() {
		fmt.Fprintf(&tables, "| `%s` | %s | %s |\n", d.Reason, generated.Cell(d.Summary), generated.Cell(d.Advice))
	}
	contents.WriteString("- [Reasons for refusals](#reasons-for-refusals)\n- [Differences from Kafka](#differences-from-kafka)\n")
	keep(t, "docs/reference/metrics.md", contents.String()+"\n"+tables.String()+"\n")
}

func codeList(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "`" + strings.Join(names, "`, `") + "`"
}

func TestEachMetricIsDescribedOnceWithAUnitAndASentence(t *testing.T) {
	seen := map[string]bool{}
	for _, subject := range metrics.Catalog() {
		for _, m := range subject.Metrics {
			switch {
			case seen[m.Name]:
				t.Errorf("%s is in the catalog twice", m.Name)
			case m.Unit == "" || !isSentence(m.Help) || strings.ContainsAny(m.Help, "\\\"\n"):
				t.Errorf("%s has the unit %q and the help %q, want a unit and a sentence that needs no escapes", m.Name, m.Unit, m.Help)
			case (m.Type == "counter") != strings.HasSuffix(m.Name, "_total"):
				t.Errorf("%s is a %s, but the names of all counters, and no others, must end with _total", m.Name, m.Type)
			}
			seen[m.Name] = true
		}
	}
}

func isSentence(text string) bool { return strings.Contains(text, " ") && strings.HasSuffix(text, ".") }
