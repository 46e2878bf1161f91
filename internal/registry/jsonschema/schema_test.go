package jsonschema

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

const (
	inDraft4    = `{"$schema":"http://json-schema.org/draft-04/schema#",`
	inDraft2019 = `{"$schema":"https://json-schema.org/draft/2019-09/schema",`
	inDraft2020 = `{"$schema":"https://json-schema.org/draft/2020-12/schema",`
)

// wantError checks that err contains part, or that err is nil if part is empty.
func wantError(t *testing.T, what string, err error, part string) {
	t.Helper()
	if (err == nil) != (part == "") || err != nil && !strings.Contains(err.Error(), part) {
		t.Errorf("%.300s: got the error %.500v, want %q", what, err, part)
	}
}

func encodeError(p schema.Parsed, document string) error {
	_, _, err := p.Encode([]byte(document), "")
	return err
}

func TestTheTextIsCompactAndNormalizingSortsOnlyKeys(t *testing.T) {
	p := mustParse(t, ` { "title": "\u00e4\/", "enum": [ 1.50, 1e3, NaN, {"b":1, "a":2} ] } ignored`)
	normalized, err := p.Normalized()
	got := [3]string{p.Name(), p.Text(), normalized}
	want := [3]string{
		"ä/", `{"title":"ä/","enum":[1.50,1E+3,"NaN",{"b":1,"a":2}]}`, `{"enum":[1.50,1E+3,"NaN",{"a":2,"b":1}],"title":"ä/"}`,
	}
	if got != want || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
}

func TestAWrongKeywordIsRefusedWithItsPlaceUnlessItIsStored(t *testing.T) {
	for _, c := range [][2]string{
		{`true`, ""},
		{`{"$schema":"unknown","minLength":-1,"enum":[],"required":["a","a"],"pattern":"^(?!x)"}`, ""},
		{`{"definitions":{"unused":{"type":"nope"}}}`, ""},
		{`{"$ref":"#","type":"nope"}`, ""},
		{`{"$ref":"http://json-schema.org/draft-07/schema#"}`, ""},
		{inDraft4 + `"exclusiveMinimum":true,"if":1}`, ""},
		{inDraft4 + `"exclusiveMinimum":1}`, "must be a boolean"},
		{inDraft2020 + `"$defs":{"unused":{"type":"nope"}}}`, `#/$defs/unused/type has the unknown type "nope"`},
		{inDraft2020 + `"items":[{}]}`, "prefixItems"},
		{`{"exclusiveMinimum":true}`, "must be a number"},
		{`{"properties":{"a":{"type":"string","required":true}}}`, "#/properties/a/required must be an array"},
		{`{"oneOf":[{},"string"]}`, "#/oneOf/1 must be a schema"},
		{`{"title":1}`, "#/title must be a string"},
		{`{"maxLength":1.5}`, "must be an integer"},
		{`{"multipleOf":0}`, "must not be 0"},
		{`{"pattern":"a)(b"}`, "not a valid regular expression"},
		{`{"$ref":"#/definitions/none"}`, `#/$ref is "#/definitions/none"`},
	} {
		_, err := Parse(schema.Source{Text: c[0]})
		wantError(t, c[0], err, c[1])
		_, err = Parse(schema.Source{Text: c[0], Stored: true})
		wantError(t, "stored "+c[0], err, "")
	}
	_, err := Parse(schema.Source{Text: `"string"`})
	wantError(t, "a string", err, "must be an object or a boolean")
}

func TestReferencesFindTheirTargets(t *testing.T) {
	imports := []schema.Import{
		{Name: "n.json", Text: `{"$id":"urn:example:n","type":"integer"}`},
		{Name: "lib/all.json", Text: `{"definitions":{"a":{"$ref":"#/definitions/b"},"b":{"$ref":"n.json"}}}`},
		{Name: "https://example.invalid/s/m.json", Text: inDraft4 + `"maximum":1.5,"exclusiveMaximum":true}`},
		{Name: "list", Text: `{"items":{"$dynamicRef":"#item"},"$defs":{"a":{"$dynamicAnchor":"item"}}}`},
		{Name: "tree", Text: `{"$recursiveAnchor":true,"items":{"$recursiveRef":"#"}}`},
	}
	for _, text := range []string{
		`{"items":{"$ref":"./n.json#"}}`,
		`{"items":{"$ref":"urn:example:n"}}`,
		`{"items":{"$ref":"lib/all.json#/definitions/a"}}`,
		`{"items":{"$ref":"lib/all.json#/$defs/a"}}`,
		`{"items":{"$ref":"https://example.invalid/s/m.json"}}`,
		`{"$id":"https://example.invalid/s/main.json","items":{"$ref":"m.json"}}`,
		`{"$id":"urn:example:main","items":{"$ref":"n.json"}}`,
		`{"items":{"$ref":"#/x/a~1b%20c/0"},"x":{"a/b c":[{"type":"integer"}]}}`,
		`{"items":{"$ref":"#n"},"definitions":{"enum":{"$id":"#n","type":"integer"}}}`,
		`{"items":{"$id":"item","allOf":[{"$ref":"#/definitions/n"}]},"definitions":{"n":{"type":"integer"}}}`,
		inDraft2020 + `"items":{"$ref":"#n"},"$defs":{"a":{"$anchor":"n","type":"integer"}}}`,
		inDraft2020 + `"$ref":"list","$defs":{"a":{"$dynamicAnchor":"item","type":"integer"}}}`,
		inDraft2019 + `"$ref":"tree","$recursiveAnchor":true,"maximum":1}`,
	} {
		p := mustParse(t, text, imports...)
		wantError(t, text, encodeError(p, "[1]"), "")
		wantError(t, text, encodeError(p, "[1.5]"), "the value at #/0 is 1.5")
	}
}

func TestNoFileAndNoURLIsRead(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("%s was requested", r.URL)
		fmt.Fprint(w, "{}")
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "s.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, address := range []string{server.URL + "/s.json", file, "file://" + filepath.ToSlash(file)} {
		mustParse(t, fmt.Sprintf(`{"$schema":%q}`, address))
		for _, format := range []string{`{"$ref":%q}`, inDraft2020 + `"$ref":%q}`} {
			text := fmt.Sprintf(format, address)
			_, err := Parse(schema.Source{Text: text})
			wantError(t, text, err, "files and URLs are never read")
			stored, err := Parse(schema.Source{Text: text, Stored: true})
			wantError(t, text, err, "")
			wantError(t, text, encodeError(stored, "1"), "leads to no schema")
		}
	}
}

func TestEncodeNamesThePlaceThatDoesNotFit(t *testing.T) {
	for _, c := range [][3]string{
		{`{"items":{"type":["null","object"],"properties":{"a":{"type":"string"}}}}`,
			`[null,{"a":1}]`, "#/1/a is a number, but its type must be string"},
		{`{"required":["a"]}`, `{}`, `#/ lacks the required property "a"`},
		{`{"additionalProperties":false}`, `{"b":1}`, "#/b is not allowed"},
		{`{"items":{"pattern":"^(?!x)"}}`, `["","ax","xa"]`, `#/2 is "xa"`},
		{`{"items":{"pattern":"b$"}}`, `["a\nb","b\na"]`, "#/1 is"},
		{`{"uniqueItems":true}`, `[{"a":1,"b":2},{"b":2.0,"a":1}]`, "#/1 repeats item 0"},
		{`{"items":{"multipleOf":0.01}}`, `[19.99,1e999999999,1e-999999999]`, "#/2 is"},
		{`{"items":{"type":"integer","maximum":1e999999999}}`, `[1.0,1e999999999,2e999999999]`, "#/2 is"},
		{`{}`, "[" + strings.Repeat("0,", maxValues) + "0]", "more than 1000000 values"},
		{`{}`, `{} 1`, "invalid JSON at line 1, column 4"},
	} {
		wantError(t, c[0], encodeError(mustParse(t, c[0]), c[1]), c[2])
	}
}

func TestDecodePrintsOneLineAlsoOfADocumentThatDoesNotFit(t *testing.T) {
	got, err := mustParse(t, "false").Decode([]byte("{\n\"b\": 1.10, \"a\": [ 12345678901234567890 ] }"), nil)
	if want := `{"b":1.10,"a":[12345678901234567890]}`; string(got) != want || err != nil {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}

func TestNaturalJSONIsOneValidLineWithNumbersAsTheyWereWritten(t *testing.T) {
	for _, c := range [][3]string{
		{"{\n\"a\": 0.00000001 }", `{"a":0.00000001}`, ""},
		{"\"\xff\"", "\"\uFFFD\"", ""},
		{"[1,", "", "line 1, column 4"},
	} {
		got, err := mustParse(t, "false").DecodeNatural([]byte(c[0]), nil)
		wantError(t, c[0], err, c[2])
		if string(got) != c[1] {
			t.Errorf("got %s, want %s", got, c[1])
		}
	}
}

func TestTagsCanBeAddedListedAndRemoved(t *testing.T) {
	text := `{"properties":{"a.b":{"type":"object"},"c":{"oneOf":[{"items":{"type":"object"}},{"properties":{"d":{}}},{"type":"null"}]},` +
		`"e":{"type":["object","null"],"properties":{"f":{}}}},"definitions":{"g":{"type":"object"}}}`
	tags := []schema.Tagged{
		{Path: "object", Tags: []string{"B", "A"}},
		{Path: "object.a.b", IsField: true, Tags: []string{"C"}},
		{Path: "object.c.oneof.0.array.object", Tags: []string{"D"}},
		{Path: "object.c.oneof.2.object.d", IsField: true, Tags: []string{"E"}},
		{Path: "object.e.anyof.1.object.f", IsField: true, Tags: []string{"F"}},
		{Path: "object.definitions.g.object", Tags: []string{"G"}},
	}
	added, err := mustParse(t, text).WithTags(tags, nil)
	wantError(t, "adding", err, "")
	tagged := mustParse(t, added)
	if got := tagged.Tags(); !reflect.DeepEqual(got, tags) {
		t.Errorf("got %v, want %v", got, tags)
	}
	tags[4].Path = "object.e.object.f"
	if got, err := tagged.WithTags(nil, tags); got != text {
		t.Errorf("got %s and %v, want %s", got, err, text)
	}
	_, err = tagged.WithTags([]schema.Tagged{{Path: "object.x"}}, nil)
	wantError(t, "an unknown path", err, `no entity "object.x"`)
}

func TestNaturalJSONIsWrittenAsItWasTyped(t *testing.T) {
	s, err := Parse(schema.Source{Text: `{"type":"array"}`})
	if err != nil {
		t.Fatal(err)
	}
	const want = `[-0.0,0.00000001,1.5e1,"\u00e4"]`
	if data, _, err := s.EncodeNatural([]byte(" "+want), ""); string(data) != want {
		t.Errorf("got %s, %v, want %s", data, err, want)
	}
	if _, _, err := s.EncodeNatural([]byte(`{}`), ""); err == nil {
		t.Error("an object is accepted for an array")
	}
}
