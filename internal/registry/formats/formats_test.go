package formats

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

// testdata/pairs.tsv was recorded from Confluent Schema Registry 8.3.1.
func TestVerdictsAreThoseOfConfluent(t *testing.T) {
	file, err := os.ReadFile("testdata/pairs.tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(file)) {
		if line[0] == '#' {
			continue
		}
		row := strings.Split(strings.TrimSpace(line), "\t")
		t.Run(strings.Join(row[:3], "/"), func(t *testing.T) {
			typ := schema.Type(row[0])
			registered := mustParse(t, typ, schema.Source{Text: row[5]})
			old := mustParse(t, typ, schema.Source{Text: registered.Text(), Stored: true})
			next := mustParse(t, typ, schema.Source{Text: row[6]})
			wantVerdict(t, "BACKWARD", next, old, row[3])
			wantVerdict(t, "FORWARD", old, next, row[4])
		})
	}
}

func mustParse(t *testing.T, typ schema.Type, source schema.Source) schema.Parsed {
	t.Helper()
	parsed, err := Parse(typ, source)
	if err != nil {
		t.Fatal(err)
	}
	return parsed
}

func wantVerdict(t *testing.T, level string, reader, writer schema.Parsed, want string) {
	t.Helper()
	messages, err := reader.Incompatibilities(writer, schema.Comparison{Reader: "reading", Writer: "writing", Budget: schema.NewBudget()})
	if err != nil || (len(messages) == 0) != (want == "yes") {
		t.Errorf("%s: got %q, %v, want the verdict %s", level, messages, err, want)
	}
}

func TestSizesAboveTheLimitsAreRefused(t *testing.T) {
	const small = `"int"`
	largest := small + strings.Repeat(" ", schema.MaxBytes-len(small))
	growing := `{"type":"int","p":[` + strings.Repeat("1e6,", schema.MaxBytes/len("1000000.0,")) + `0]}`
	imports := func(count int, text string) []schema.Import {
		return slices.Repeat([]schema.Import{{Text: text}}, count)
	}
	for _, c := range []struct {
		name   string
		source schema.Source
		want   error
	}{
		{"at the limits", schema.Source{Text: largest, Imports: imports(schema.MaxImports, small)}, nil},
		{"white space", schema.Source{Text: largest + " "}, nil},
		{"printed text", schema.Source{Text: growing}, schema.ErrTooLarge},
		{"stored text", schema.Source{Text: growing + largest[len(small):], Stored: true}, nil},
		{"imports", schema.Source{Text: small, Imports: imports(schema.MaxImports+1, small)}, schema.ErrTooLarge},
		{"total", schema.Source{Text: largest, Imports: imports(schema.MaxTotalBytes/schema.MaxBytes, largest)}, schema.ErrTooLarge},
	} {
		if _, err := Parse(schema.Avro, c.source); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestAnEmptyTextAndAnUnknownTypeAreRefused(t *testing.T) {
	for _, c := range [][3]string{{"PROTOBUF", " \n", "is empty"}, {"XML", `"int"`, `"XML" is unknown`}} {
		if _, err := Parse(schema.Type(c[0]), schema.Source{Text: c[1]}); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("got %v, want %q", err, c[2])
		}
	}
}
