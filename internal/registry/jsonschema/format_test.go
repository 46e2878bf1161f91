package jsonschema

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

func TestFormatsAreCheckedAsByConfluentsSerializer(t *testing.T) {
	file, err := os.ReadFile("testdata/formats.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(file)) {
		if line[0] == '#' {
			continue
		}
		columns := strings.Split(line, "\t")
		format, document, accepting := columns[0], strconv.Quote(columns[1]), columns[2]
		for _, draft := range "467" {
			s := mustParse(t, fmt.Sprintf(`{"$schema":"http://json-schema.org/draft-0%c/schema#","format":%q}`, draft, format))
			if err := encodeError(s, document); (err == nil) != strings.ContainsRune(accepting, draft) {
				t.Errorf("draft %c: got the error %v for %s", draft, err, line)
			}
		}
		wantError(t, line, encodeError(mustParse(t, fmt.Sprintf(inDraft2020+`"type":"string","format":%q}`, format)), document), "")
	}
}

func TestAFormatChoosesAmongAlternativesAndLeavesOtherTypesAlone(t *testing.T) {
	const either = `{"type":"string","oneOf":[{"format":"date"},{"format":"date-time"}]}`
	for _, c := range [][3]string{
		{either, `"2024-01-31"`, ""},
		{either, `"2024-01-31T14:30:00Z"`, ""},
		{`{"items":{"format":"date"}}`, `[1,null,"31/01/2024"]`, `#/2 is "31/01/2024", but must have the format date, as in "2024-01-31"`},
		{`{"not":{"format":"regex"}}`, strconv.Quote(strings.Repeat(`\pL`, 1000)), "too much work"},
	} {
		wantError(t, c[0], encodeError(mustParse(t, c[0]), c[1]), c[2])
	}
}

func TestTheExampleOfEachFormatIsValid(t *testing.T) {
	for _, f := range stringFormats {
		if !f.accepts(f.example) {
			t.Errorf("the format %s refuses its example %s", f.name, f.example)
		}
	}
}

func FuzzFormats(f *testing.F) {
	for _, format := range stringFormats {
		f.Add(format.example)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, format := range stringFormats {
			budget := schema.NewBudget()
			if format.matches(text, budget) && budget.Err() != nil {
				t.Fatalf("the format %s accepts %q beyond its budget", format.name, text)
			}
		}
	})
}
