package harness

import (
	"strings"
	"testing"
)

func TestGoals(t *testing.T) {
	one := Figures{MBps: 1, P99: 1}
	cases := []Outcome{
		{Name: "c", Columns: []Column{{"a", []Figures{one, {MBps: 3, P99: 3}, {MBps: 4, P99: 4}}}, {"b", []Figures{one, one, one}}}},
	}
	got := Goals([]Goal{
		{Text: "median", Case: "c", Figure: MBps, Server: "a", Beside: "b", Ratio: 2},
		{Text: "worst", Case: "c", Figure: MBps, Server: "a", Beside: "b", Ratio: 2, EveryRound: true},
		{Text: "time", Case: "c", Figure: P99, Server: "a", Beside: "b", Ratio: 2},
		{Text: "paired", Case: "c", Figure: MBps, Server: "a", Beside: "b", Ratio: 2, Paired: true},
		{Text: "not measured", Case: "c", Figure: MBps, Server: "a", Beside: "x", Ratio: 2},
	}, cases)
	want := "|\n| median | b | at least 2 | 3 | yes |\n| worst | b | at least 2 | 1 | **no** |\n| time | b | at most 2 | 3 | **no** |\n| paired | b | at least 2 | 3 (1.00 to 4.00) | yes |\n"
	if !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s", got)
	}
}

// A benchmark goal sets a limit on a result, or on its ratio to another result of the same or
// another case. A result that was not measured never counts as meeting its goal.
func TestGoalsOnOneServer(t *testing.T) {
	cases := []Outcome{
		{Name: "large", Columns: []Column{{"a", []Figures{{P50: 2, P99: 8}, {P50: 2, P99: 8}, {P50: 2, P99: 3000}}}}},
		{Name: "small", Columns: []Column{{"a", []Figures{{P99: 4}}}}},
	}
	got := Goals([]Goal{
		{Text: "itself", Case: "large", Figure: P99, Server: "a", Ratio: 10},
		{Text: "worst", Case: "large", Figure: P99, Server: "a", Ratio: 10, EveryRound: true},
		{Text: "figure", Case: "large", Figure: P99, Server: "a", ByFigure: P50, Ratio: 3},
		{Text: "case", Case: "large", Figure: P99, Server: "a", ByCase: "small", Ratio: 3},
		{Text: "missing", Case: "small", Figure: P50, Server: "a", Ratio: 3, EveryRound: true},
	}, cases)
	want := `|
| itself |  | at most 10 | 8 | yes |
| worst |  | at most 10 | 3,000 | **no** |
| figure | p50 ms | at most 3 | 4 | **no** |
| case | small | at most 3 | 2 | yes |
`
	if !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant it to end in\n%s", got, want)
	}
}
