package search

import (
	"bytes"
	"encoding/csv"
	"testing"
)

func TestCellsStayTextInASpreadsheet(t *testing.T) {
	for prefix, texts := range map[string][]string{
		"'": {
			"=1+1", "+49 30", "-1", "@SUM(A1)", "\t=1", " =1", "\n=1", "＝1", "007", "12345678901234567890", "1e5", "1-2", ".5", "(5)", "$5",
			"#N/A", "TRUE", "false", "MARCH1", "sep-2", "'quoted'",
		},
		"": {"", "order-7", "Ärger", "market", `{"a":"b,c"}`, "[1]", "two\nlines"},
	} {
		for _, text := range texts {
			got, err := csv.NewReader(bytes.NewReader(appendCell(nil, []byte(text)))).Read()
			if err != nil || len(got) != 1 || got[0] != prefix+text {
				t.Errorf("%q becomes %q with %v, want %q", text, got, err, prefix+text)
			}
		}
	}
}
