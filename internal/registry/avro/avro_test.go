package avro

import (
	"reflect"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

func TestTheTextHasJavasForm(t *testing.T) {
	const fixed = `{"type":"fixed","name":"F","size":1}`
	for _, c := range []struct {
		text, want string
		imports    []string
	}{
		{`/* a comment */ {"type": "int", "doc": "dropped"}`, `"int"`, nil},
		{record("R", `"F"`, fixed), record("R", fixed, `"F"`), nil},
		{record("R", fixed, fixed), record("R", fixed, `"F"`), nil},
		{`"R"`, `"R"`, []string{fixed, record("R", `"F"`)}},
		{`["R","F"]`, `["R",` + fixed + `]`, []string{record("R", fixed)}},
	} {
		if got := mustParse(t, c.text, c.imports...).Text(); got != c.want {
			t.Errorf("%s is stored as %s, want %s", c.text, got, c.want)
		}
	}
}

func TestNormalizingOrdersPropertiesAndTypesDefaults(t *testing.T) {
	for _, c := range [][2]string{
		{`{"type":"int","z":[{"b":1,"a":2}],"b":2}`, `{"type":"int","b":2,"z":[{"a":2,"b":1}]}`},
		{`{"type":"int","a":1,"logicalType":"date"}`, `{"type":"int","logicalType":"date","a":1}`},
		{`{"type":"long","logicalType":"date","a":1}`, `{"type":"long","a":1,"logicalType":"date"}`},
		{`{"type":"bytes","a":1,"scale":2,"precision":4,"logicalType":"decimal"}`,
			`{"type":"bytes","logicalType":"decimal","precision":4,"scale":2,"a":1}`},
		{`{"type":"bytes","scale":0,"a":1,"precision":4,"logicalType":"decimal"}`,
			`{"type":"bytes","logicalType":"decimal","precision":4,"a":1,"scale":0}`},
		{`{"type":"error","name":"R","doc":"","fields":[],"aliases":["B","A"]}`,
			`{"type":"record","name":"R","fields":[],"aliases":["A","B"]}`},
		{record("R", `"double","default":1,"aliases":["y","x"]`), record("R", `"double","default":1.0,"aliases":["x","y"]`)},
		{record("R", `["float","null"],"default":0.123456789`), record("R", `["float","null"],"default":0.12345679`)},
		{record("R", `["int","null"],"default":null`, `["null","int"],"default":1`),
			record("R", `["int","null"],"default":null`, `["null","int"]`)},
	} {
		if got, err := mustParse(t, c[0]).Normalized(); got != c[1] {
			t.Errorf("%s is normalized to %s, %v, want %s", c[0], got, err, c[1])
		}
	}
}

func TestTheComparableFormOverlooksOrderAndKeepsDefaults(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{`"int","p":{"a":1,"b":2},"q":1`, `"int","q":1,"p":{"b":2,"a":1}`, true},
		{`"int","aliases":["x","y"]`, `"int","aliases":["y","x"]`, true},
		{`{"type":"error","name":"S","fields":[],"aliases":["B","A"]}`,
			`{"type":"record","name":"S","fields":[],"aliases":["A","B"]}`, true},
		{`["null","string"],"default":"a"`, `["null","string"],"default":"b"`, false},
		{`"float","default":1`, `"float","default":1.0`, false},
	} {
		a, _, _ := mustParse(t, record("R", c.a)).Formatted("comparable")
		b, _, _ := mustParse(t, record("R", c.b)).Formatted("comparable")
		if a == "" || (a == b) != c.same {
			t.Errorf("%s and %s become %s and %s, want the same: %v", c.a, c.b, a, b, c.same)
		}
	}
}

func TestMistakesThatOlderRegistriesAcceptedPassOnlyInStoredSchemas(t *testing.T) {
	for _, c := range [][2]string{
		{record("R", `"int","default":"x"`), `record R: field "a": the default "x" is not a value`},
		{record("my-team.R"), `the name "my-team" is invalid`},
		{record("R", `"int","order":"up"`), `record R: field "a": "order" must be`},
		{record("R", record("x.S", `["null","R"]`)), `the type "x.R" is not defined`},
		{record("R", record("R", `"int"`)), "two different definitions"},
		{`{"type":"enum","name":"E","symbols":["A"],"default":"B"}`, "not one of the symbols"},
		{`"int";`, "line 1, column 6"},
	} {
		_, err := Parse(sourceOf(c[0]))
		wantError(t, err, c[1])
		if _, err := Parse(schema.Source{Text: c[0], Stored: true}); err != nil {
			t.Errorf("the stored schema %s is refused: %v", c[0], err)
		}
	}
}

func TestAnIncompatibilityHasItsErrorTypeAndItsField(t *testing.T) {
	for _, c := range []struct{ reader, writer, want string }{
		{`["null",` + record("S", `"int"`, `"int"`) + `]`, record("S", `"int"`),
			"READER_FIELD_MISSING_DEFAULT_VALUE: the field 'a.b' needs a default in the new schema"},
		{`"int"`, `"long"`, "TYPE_MISMATCH: the field 'a' is int in the new schema, which cannot read long of the old schema"},
		{`["null","int"]`, `"string"`, "MISSING_UNION_BRANCH: the field 'a'"},
		{record("S"), record("T"), "NAME_MISMATCH: the field 'a'"},
		{record("S", `"int","aliases":["b"]`), record("S", `"int"`, `"int"`), "NAME_MISMATCH: the field 'a.a'"},
		{`{"type":"fixed","name":"F","size":1}`, `{"type":"fixed","name":"F","size":2}`, "FIXED_SIZE_MISMATCH: the field 'a'"},
		{`{"type":"enum","name":"E","symbols":[]}`, `{"type":"enum","name":"E","symbols":["A"]}`, "MISSING_ENUM_SYMBOLS: the field 'a'"},
	} {
		got, err := compare(mustParse(t, record("R", c.reader)), mustParse(t, record("R", c.writer)))
		if len(got) == 0 || !strings.HasPrefix(got[0], c.want) {
			t.Errorf("got %q, %v, want %q", got, err, c.want)
		}
	}
}

func TestABranchThatFailedInAUnionStillFailsElsewhere(t *testing.T) {
	reader := record("R", "["+record("x.S", `"int"`)+","+record("y.S", `"long"`)+"]", `"x.S"`)
	writer := record("R", record("x.S", `"long"`), `"x.S"`)
	got, err := compare(mustParse(t, reader), mustParse(t, writer))
	if len(got) != 1 || !strings.Contains(got[0], "'b.a'") {
		t.Errorf("got %q, %v, want one sentence about b.a", got, err)
	}
}

func TestTagsAreAddedFoundAndRemoved(t *testing.T) {
	plain := mustParse(t, record("x.R", `["null",`+record("S", `"int"`)+`]`))
	tags := []schema.Tagged{{Path: "x.R", Tags: []string{"A"}}, {Path: "x.S.a", IsField: true, Tags: []string{"PII", "B"}}}
	text, err := plain.WithTags(tags, nil)
	if err != nil {
		t.Fatal(err)
	}
	tagged := mustParse(t, text)
	if got := tagged.Tags(); !reflect.DeepEqual(got, tags) || plain.Tags() != nil {
		t.Errorf("got %v, and %v in the original, want %v and none", got, plain.Tags(), tags)
	}
	tags[1].Path = "S.a"
	if got, err := tagged.WithTags(nil, tags); got != plain.Text() {
		t.Errorf("got %s, %v, want %s", got, err, plain.Text())
	}
	_, err = plain.WithTags([]schema.Tagged{{Path: "x.S.b", IsField: true}}, nil)
	wantError(t, err, `"x.S.b"`)
}
