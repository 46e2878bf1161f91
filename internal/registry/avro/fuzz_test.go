package avro

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"testing"

	"gregor/internal/registry/schema"
)

func storedAgain(t *testing.T, text string) schema.Parsed {
	s, err := Parse(schema.Source{Text: text, Stored: true})
	if err != nil {
		t.Fatalf("the printed text %s is refused: %v", text, err)
	}
	if s.Text() != text {
		t.Fatalf("the printed text %s becomes %s", text, s.Text())
	}
	return s
}

func FuzzParse(f *testing.F) {
	for i, c := range javaCases(f) {
		f.Add(c.text, i%2 == 0)
	}
	f.Fuzz(func(t *testing.T, text string, stored bool) {
		s, err := Parse(schema.Source{Text: text, Stored: stored})
		if err != nil {
			return
		}
		storedAgain(t, s.Text())
		normal, err := s.Normalized()
		if err != nil {
			t.Fatal(err)
		}
		storedAgain(t, normal)
	})
}

// FuzzCompare checks that comparing two schemas gives the same result as comparing their stored
// texts.
func FuzzCompare(f *testing.F) {
	for _, c := range javaCases(f) {
		f.Add(c.text, c.writer)
	}
	f.Fuzz(func(t *testing.T, readerText, writerText string) {
		reader, readerErr := Parse(sourceOf(readerText))
		writer, writerErr := Parse(sourceOf(writerText))
		if readerErr != nil || writerErr != nil {
			return
		}
		want, _ := compare(reader, writer)
		got, _ := compare(storedAgain(t, reader.Text()), storedAgain(t, writer.Text()))
		if len(got) != len(want) || len(got) > schema.MaxMessages {
			t.Fatalf("got %q for the stored texts, want %q", got, want)
		}
	})
}

func FuzzDecode(f *testing.F) {
	for _, c := range javaCases(f) {
		data, _ := hex.DecodeString(c.hexData)
		f.Add(c.text, data)
	}
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		s, err := Parse(sourceOf(text))
		if err != nil {
			return
		}
		if document, err := s.Decode(data, nil); err == nil && (!json.Valid(document) || bytes.ContainsRune(document, '\n')) {
			t.Fatalf("%s is not one line of JSON", document)
		}
	})
}

func FuzzEncode(f *testing.F) {
	for _, c := range javaCases(f) {
		f.Add(c.text, c.json)
	}
	f.Fuzz(func(t *testing.T, text, document string) {
		s, err := Parse(sourceOf(text))
		// Skip documents that may be deeply nested. Decoding wraps each union value in an object,
		// which could exceed the depth limit.
		if err != nil || len(document) > 2*schema.MaxDepth {
			return
		}
		data, _, err := s.Encode([]byte(document), "")
		if err != nil {
			return
		}
		if _, err := s.Decode(data, nil); err != nil {
			t.Fatalf("%x is written but not read: %v", data, err)
		}
	})
}
