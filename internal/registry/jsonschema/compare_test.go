package jsonschema

import (
	"os"
	"slices"
	"strings"
	"testing"
)

type pairRow struct{ name, backward, forward, before, after string }

func readPairs(t testing.TB) []pairRow {
	text, err := os.ReadFile("testdata/pairs.tsv")
	if err != nil {
		t.Fatal(err)
	}
	var rows []pairRow
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			f := strings.Split(strings.TrimSpace(line), "\t")
			rows = append(rows, pairRow{f[0], f[1], f[2], f[3], f[4]})
		}
	}
	return rows
}

func TestSchemaPairsHaveTheExpectedCompatibility(t *testing.T) {
	check := func(name, reader, writer, want string) {
		got := mustCompare(t, reader, writer, strings.HasPrefix(name, "lenient"))
		for errorType := range strings.SplitSeq(want, ",") {
			named := slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, errorType+": at #/") })
			if !named && (want != "yes" || len(got) > 0) {
				t.Errorf("%s: got %q, want %s", name, got, want)
			}
		}
	}
	for _, row := range readPairs(t) {
		check(row.name+" backward", row.after, row.before, row.backward)
		check(row.name+" forward", row.before, row.after, row.forward)
	}
}

func TestMessageNamesThePropertyInsideAlternativesAndReferences(t *testing.T) {
	before := `{"properties":{"home":{"oneOf":[{"type":"null"},{"$ref":"#/$defs/a"}]}},"$defs":{"a":{"properties":{"c/o":{"maxLength":9}}}}}`
	got := mustCompare(t, strings.Replace(before, "9", "5", 1), before, false)
	want := "MAX_LENGTH_DECREASED: at #/properties/home/oneOf/1/properties/c~1o/maxLength, the new schema has maxLength 5 where the old one has 9."
	if !slices.Contains(got, want) {
		t.Errorf("got %q, want %q among them", got, want)
	}
}
