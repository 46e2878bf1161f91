package harness

import (
	"strings"
	"testing"
)

func TestJudgeMarksTheGoalsThatAreMissed(t *testing.T) {
	outcomes := []Outcome{{Name: "c", Columns: []Column{
		{Server: "gregor", Runs: []Figures{{Millis: 1.16, MBps: 60, "refused": 0, "alone": 3}}},
		{Server: ApacheName, Runs: []Figures{{Millis: 4.64, MBps: 100, "refused": 2}}},
	}}}
	for _, c := range []struct {
		figure    string
		bound     *float64
		ratio     float64
		tolerance float64
		want      string
	}{
		{Millis, new(1.15), 0, 1, "| 1.16 | 4.64 | 4.0 | at most 1.15: **missed** |"},
		{Millis, new(1.15), 0, 1.1, "| at most 1.15 |"},
		{Millis, nil, 5, 1, "| ratio at least 5: **missed** |"},
		{Millis, nil, 3, 1, "| ratio at least 3 |"},
		{MBps, new(61.0), 0, 1, "| at least 61: **missed** |"},
		{MBps, new(60.0), 0, 1, "| at least 60 |"},
		{MBps, nil, 0.7, 1, "| 60 | 100 | 0.60 | ratio at least 0.7: **missed** |"},
		{MBps, nil, 0.7, 1.2, "| ratio at least 0.7 |"},
		{"refused", new(0.0), 0, 1, "| 0 | 2 |  | at most 0 |"},
		{"alone", nil, 5, 1, "| 3 |  |  | ratio at least 5 |"},
	} {
		row := Row{Line{Text: "text", Case: "c", Figure: c.figure}, c.bound, c.ratio}
		table, missed := Judge([]Row{row}, outcomes, "gregor", []Peer{{ApacheName, "Apache Kafka"}}, c.tolerance)
		if !strings.HasSuffix(table, c.want+"\n") || len(missed) != strings.Count(c.want, "missed") {
			t.Errorf("got the missed goals %q and\n%swant a row that ends with %q", missed, table, c.want)
		}
	}
}
