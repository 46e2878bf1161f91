package harness

import (
	"strings"
	"testing"
)

func TestGoals(t *testing.T) {
	one := Figures{MBps: 1, P99: 1}
	cases := []Outcome{{Name: "c", Columns: []Column{{"a", []Figures{one, {MBps: 3, P99: 3}, {MBps: 4, P99: 4}}}, {"b", []Figures{one, one, one}}}}}
	got := Goals([]Goal{
		{"median", "c", MBps, "a", "b", 2, false, false}, {"worst", "c", MBps, "a", "b", 2, true, false}, {"time", "c", P99, "a", "b", 2, false, false},
		{"paired", "c", MBps, "a", "b", 2, false, true},
		{"not measured", "c", MBps, "a", "x", 2, false, false},
	}, cases)
	if want := "|\n| median | b | at least 2 | 3 | yes |\n| worst | b | at least 2 | 1 | **no** |\n| time | b | at most 2 | 3 | **no** |\n| paired | b | at least 2 | 3 (1.00 to 4.00) | yes |\n"; !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s", got)
	}
}
