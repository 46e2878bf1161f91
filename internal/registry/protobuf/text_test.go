package protobuf

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"gregor/internal/registry/schema"
)

const header = `syntax = "proto3"; package p; `

// sourceOf splits a text into a schema and the files that it imports. The schema comes first. Each
// imported file starts with a line "== <path>".
func sourceOf(text string) schema.Source {
	parts := strings.Split(text, "\n== ")
	source := schema.Source{Text: parts[0]}
	for _, part := range parts[1:] {
		name, text, _ := strings.Cut(part, "\n")
		source.Imports = append(source.Imports, schema.Import{Name: name, Text: text})
	}
	return source
}

// failer is implemented by both *testing.T and *rapid.T.
type failer interface {
	Helper()
	Fatalf(format string, args ...any)
}

func check(t failer, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

func wantEqual(t failer, what, got, want string) {
	t.Helper()
	if got != want {
		t.Fatalf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}

func wantError(t *testing.T, input string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%.100q: got the error %.300v, want one with %q", input, err, want)
	}
}

func mustParse(t failer, text string) schema.Parsed {
	t.Helper()
	p, err := Parse(sourceOf(text))
	if err != nil {
		t.Fatalf("%v in %.2000s", err, text)
	}
	return p
}

// In testdata/texts.txt, a "parse" command sets the schema that the following commands use. Each
// printed schema must stay the same when it is parsed and printed again. Blank lines in the output
// end with "|".
func TestPrintedTextsMatchTheGoldenFile(t *testing.T) {
	var source schema.Source
	datadriven.RunTest(t, "testdata/texts.txt", func(t *testing.T, d *datadriven.TestData) string {
		if d.Cmd == "parse" {
			source = sourceOf(d.Input)
		}
		p, err := Parse(source)
		check(t, err)
		text, err := textFor(t, d, p, source)
		if err != nil {
			return "error: " + err.Error()
		}
		again, err := Parse(schema.Source{Text: text, Imports: source.Imports})
		check(t, err)
		if d.Cmd == "normalize" {
			wantEqual(t, "normalized again", normalize(t, again), text)
		} else {
			wantEqual(t, "printed again", again.Text(), text)
		}
		var out strings.Builder
		for line := range strings.Lines(text) {
			if strings.TrimSpace(line) == "" {
				line = strings.Replace(line, "\n", "|\n", 1)
			}
			out.WriteString(line)
		}
		for _, tagged := range again.Tags() {
			fmt.Fprintf(&out, "tagged: %+v\n", tagged)
		}
		return out.String()
	})
}

func textFor(t *testing.T, d *datadriven.TestData, p schema.Parsed, source schema.Source) (string, error) {
	switch d.Cmd {
	case "parse":
		return p.Text(), nil
	case "normalize":
		return p.Normalized()
	case "send-as-descriptor":
		source.Text = descriptorOf(t, compile(t, source))
		sent, err := Parse(source)
		check(t, err)
		return sent.Text(), nil
	case "tag":
		changes := map[string][]schema.Tagged{}
		for line := range strings.Lines(d.Input) {
			w := strings.Fields(line)
			changes[w[0]] = append(changes[w[0]], schema.Tagged{IsField: w[1] == "field", Path: w[2], Tags: w[3:]})
		}
		return p.WithTags(changes["add"], changes["remove"])
	}
	text, ok, err := p.Formatted(d.Cmd)
	if !ok {
		return "", fmt.Errorf("there is no format %s", d.Cmd)
	}
	return text, err
}

func TestWhatOnlyACompilerRefusesIsValid(t *testing.T) {
	for text, name := range map[string]string{
		`message M { int32 a = 1; string a = 1; bool z = 0; bool r = 19000; reserved 1; }`: "p.M",
		`enum E { A = 1; B = 1; } enum F {}`:                                               "p.E",
		`enum E { A = 0; } message M { option nope = 1; }`:                                 "p.M",
		`import "/etc/passwd"; import "nowhere.proto";`:                                    "",
		`message M { google.type.Money m = 1; map<int32, Nope> n = 2; }`:                   "p.M",
		`import public "google/protobuf/timestamp.proto";`:                                 "google.protobuf.Timestamp",
		"import 'a'; message M { A a = 1; }\n== a\nimport 'b'; message A { optional B b = 1; }\n== b\nimport 'a'; message B { optional A a = 1; }": "p.M",
	} {
		wantEqual(t, "the name of "+text, mustParse(t, header+text).Name(), name)
	}
}

func TestAnInvalidSchemaIsRefusedWithTheReason(t *testing.T) {
	for text, want := range map[string]string{
		"message {":                                                      `line 1, column 9: expected the name of the message, but found "{"`,
		"\nmessage M {":                                                  "line 2, column 12: expected '}', but the text ends",
		`edition = "2025";`:                                              `must be "2023" or "2024", not "2025"`,
		inEdition("optional N a = 1;"):                                   "editions have no label optional",
		inEdition("group G = 1 {}"):                                      "editions have no groups",
		inEdition("reserved 'a';"):                                       "a name without quotes",
		inEdition("E a = 1 [packed = true];"):                            "editions have no option packed",
		inEdition("E a = 1 [features.field_presence = NO];"):             "must be one of EXPLICIT, IMPLICIT, LEGACY_REQUIRED",
		`syntax = "proto4";`:                                             `not "proto4"`,
		`package p; syntax = "proto3";`:                                  "must be the first statement",
		`message M { int32 a = 1; }`:                                     "needs a label",
		`message M {} enum M {}`:                                         "the type M is defined twice",
		`option a = "b\";`:                                               "the string is not closed",
		`/*/`:                                                            "the comment is not closed",
		`nonsense`:                                                       "neither the text of a .proto file",
		"IgoKAU0SBQoBYUgD":                                               "the oneof 3, which does not exist",
		"message M {}\n== a.proto\nenum {":                               "the reference a.proto: line 1",
		header + `message M { required int32 a = 1; }`:                   "proto3 has no required fields",
		header + `message M { map<float, M> a = 1; }`:                    "the keys of a map",
		header + `message M { repeated map<int32, M> a = 1; }`:           "a map cannot be repeated",
		header + `message M { int32 a = 4294967296; }`:                   "an integer of 32 bits",
		header + `message M { N a = 1; } message O { message N {} }`:     "p.M.a has the unknown type N",
		header + `service S { rpc Get(Nope) returns (Nope); }`:           "unknown type Nope",
		header + `extend Nope { int32 a = 1; }`:                          "unknown type Nope",
		header + `import "testdata/all.proto"; message M { All a = 1; }`: "unknown type All",
	} {
		_, err := Parse(sourceOf(text))
		wantError(t, text, err, want)
	}
}

func TestAStoredSchemaMayHaveUnknownTypes(t *testing.T) {
	p, err := Parse(schema.Source{Text: header + `message M { int32 a = 1; Nope b = 2; }`, Stored: true})
	check(t, err)
	json, err := p.Decode([]byte{8, 1}, nil)
	check(t, err)
	wantEqual(t, "decoded", string(json), `{"a":1}`)
	_, err = p.Decode([]byte{18, 0}, nil)
	wantError(t, "the field b", err, "unknown type Nope")
}
