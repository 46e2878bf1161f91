package health

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestEachKindIsUniqueAndDescribed(t *testing.T) {
	seen := map[Kind]bool{}
	for _, d := range Kinds() {
		if seen[d.Kind] || !regexp.MustCompile(`^[a-z]+(_[a-z]+)*$`).MatchString(string(d.Kind)) {
			t.Errorf("%q is there twice, or is not lower case with underscores", d.Kind)
		}
		seen[d.Kind] = true
		if d.Severity != Note && d.Severity != Warning && d.Severity != Error {
			t.Errorf("%s has the severity %q", d.Kind, d.Severity)
		}
		if !strings.HasSuffix(d.Summary, ".") || !strings.HasSuffix(d.Advice, ".") {
			t.Errorf("%s needs a summary and advice in full sentences", d.Kind)
		}
	}
}

func TestProblemKeepsItsAgeUntilItEnds(t *testing.T) {
	var b Board
	b.Track("k", "s", errors.New("first"))
	began := b.Problems()[0].Since
	b.Track("k", "s", errors.New("second"))
	if got := b.Problems(); len(got) != 1 || got[0].Detail != "second" || !got[0].Since.Equal(began) {
		t.Errorf("after a second failure: %+v", got)
	}
	b.Track("k", "s", nil)
	if got := b.Problems(); len(got) != 0 {
		t.Errorf("after a success: %+v", got)
	}
}

// Two problems with the same kind and subject must be reported as one, because Prometheus rejects a
// scrape in which two series have the same labels.
func TestTwinsAreOneProblem(t *testing.T) {
	var b Board
	b.Set("k", "s", "newer")
	stop := b.Watch(func(report Report) {
		b.Clear("other", "") // calling the Board from a watcher must not deadlock
		report(Problem{Kind: "k", Subject: "s", Detail: "older", Since: time.Now().Add(-time.Hour)})
	})
	if got := b.Problems(); len(got) != 1 || got[0].Detail != "older" {
		t.Errorf("with the watcher: %+v", got)
	}
	stop()
	if got := b.Problems(); len(got) != 1 || got[0].Detail != "newer" {
		t.Errorf("without it: %+v", got)
	}
}

func TestSummaryHasAGracePeriodAndLimits(t *testing.T) {
	now := time.Now()
	kinds := []Description{{Kind: "patient", GracePeriod: time.Minute}, {Kind: "many"}, {Kind: "none"}}
	problems := []Problem{
		{Kind: "patient", Subject: "young", Since: now.Add(-59 * time.Second)},
		{Kind: "patient", Subject: "old", Since: now.Add(-61 * time.Second)},
		{Kind: "patient", Subject: "of unknown age"},
	}
	for i := range 1000 {
		problems = append(problems, Problem{Kind: "many", Subject: fmt.Sprint(i), Detail: strings.Repeat("€", 1000)})
	}
	got := Summarize(kinds, problems, now)
	if patient := got[0]; patient.Count != 2 || patient.Examples[0] != (Example{Subject: "old", AgeSeconds: 61}) {
		t.Errorf("with a grace period: %+v", patient)
	}
	many := got[1]
	if detail := many.Examples[0].Detail; many.Count != 1000 ||
		len(many.Examples) != MaxExamples || len(detail) > 1010 || !utf8.ValidString(detail) {
		t.Errorf("%d problems, %d examples, %d bytes of detail", many.Count, len(many.Examples), len(detail))
	}
	if got[2].Kind != "none" || got[2].Count != 0 {
		t.Errorf("without a problem: %+v", got[2])
	}
}
