package avro

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

// failer is what testing.T and rapid.T have in common.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

func sourceOf(text string, imports ...string) schema.Source {
	source := schema.Source{Text: text}
	for i, imported := range imports {
		source.Imports = append(source.Imports, schema.Import{Name: fmt.Sprint(i), Text: imported})
	}
	return source
}

func mustParse(t failer, text string, imports ...string) schema.Parsed {
	t.Helper()
	s, err := Parse(sourceOf(text, imports...))
	if err != nil {
		t.Fatalf("%.1000s is refused: %v", text, err)
	}
	return s
}

func compare(reader, writer schema.Parsed) ([]string, error) {
	return reader.Incompatibilities(writer, schema.Comparison{Reader: "new", Writer: "old", Budget: schema.NewBudget()})
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got the error %.500v, want one with %q", err, part)
	}
}

// record returns an Avro record schema whose fields a, b, c and so on have the given types. A type
// may be followed by field attributes, as in `"int","default":0`.
func record(name string, types ...string) string {
	fields := list(len(types), func(i int) string { return fmt.Sprintf(`{"name":"%c","type":%s}`, 'a'+i, types[i]) })
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":%s}`, name, fields)
}

func list(count int, item func(i int) string) string {
	items := make([]string, count)
	for i := range items {
		items[i] = item(i)
	}
	return "[" + strings.Join(items, ",") + "]"
}
