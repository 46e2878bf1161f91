package jsonschema

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

func FuzzParse(f *testing.F) {
	for _, row := range readPairs(f) {
		f.Add(row.after, "{}", false)
	}
	f.Add(`{"$id":"a/b","properties":{"a":{"$ref":"other#x","confluent:tags":["A"]}}}`, `{"$anchor":"x","pattern":"(a{2}){1,3}"}`, true)
	f.Fuzz(func(t *testing.T, text, other string, stored bool) {
		source := schema.Source{Text: text, Imports: []schema.Import{{Name: "other", Text: other}}, Stored: stored}
		p, err := Parse(source)
		if err != nil {
			return
		}
		source.Text = p.Text()
		if again, err := Parse(source); err != nil || again.Text() != p.Text() {
			t.Fatalf("%s is not read as itself: %v", p.Text(), err)
		}
		_, err = p.WithTags(nil, p.Tags())
		wantError(t, "removing its own tags", err, "")
	})
}

func FuzzCompare(f *testing.F) {
	for _, row := range readPairs(f) {
		f.Add(row.after, row.before, `{"a":1}`)
	}
	f.Fuzz(func(t *testing.T, reader, writer, document string) {
		r, readerErr := Parse(schema.Source{Text: reader})
		w, writerErr := Parse(schema.Source{Text: writer, Stored: true})
		if readerErr != nil || writerErr != nil {
			return
		}
		sentences, err := compare(r, w, false)
		if err != nil && !errors.Is(err, schema.ErrTooCostly) || len(sentences) > schema.MaxMessages {
			t.Fatalf("got %d sentences and the error %v", len(sentences), err)
		}
		has := func(keyword string) bool { return strings.Contains(r.Text(), keyword) }
		if err != nil || len(sentences) > 0 || has("default") || has("oneOf") || has("connect.type") || encodeError(w, document) != nil {
			return
		}
		if err := encodeError(r, document); err != nil && !strings.Contains(err.Error(), "cannot be checked") {
			t.Fatalf("the schemas are compatible, but %v", err)
		}
	})
}

func FuzzValidate(f *testing.F) {
	for i, row := range readPairs(f) {
		f.Add(row.after, []string{`{"a":"b","n":null}`, `["a",1.5e3]`, `-0.30`}[i%3])
	}
	f.Fuzz(func(t *testing.T, text, document string) {
		p, err := Parse(schema.Source{Text: text, Stored: true})
		if err != nil {
			return
		}
		data, _, err := p.Encode([]byte(document), "")
		if err != nil {
			return
		}
		if decoded, err := p.Decode(data, nil); !bytes.Equal(decoded, data) {
			t.Fatalf("%s is decoded as %s: %v", data, decoded, err)
		}
	})
}
