package protobuf

import (
	"encoding/base64"
	"encoding/json"
	"testing"

	"gregor/internal/registry/schema"
)

var seedSchemas = []string{
	allKinds, oldKinds, withGroup, editionKinds, newestKinds, spellings, quirks, naturalKinds,
	in3(`option (confluent.message_meta).tags = "a\x01"; option (x).(y).z = {a: [1.5, {}] [b] {c: D} a: 2}; oneof o { N a = 1; }`),
	in3("repeated X a = 1; message X { option map_entry = true; int64 key = 1; R value = 2; }") + "\n== r\nmessage R { optional R r = 1; }",
}

// FuzzParse parses its input twice: as the text of a .proto file, and as a binary file descriptor.
func FuzzParse(f *testing.F) {
	for _, text := range seedSchemas {
		f.Add([]byte(text))
		f.Add(marshal(f, unmarshalSerialized(f, mustParse(f, text))))
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		for _, text := range []string{string(input), base64.StdEncoding.EncodeToString(input)} {
			source := sourceOf(text)
			source.Stored = true
			if p, err := Parse(source); err == nil {
				checkForms(t, p)
			}
		}
	})
}

func checkForms(t *testing.T, p schema.Parsed) {
	again, err := Parse(schema.Source{Text: p.Text(), Stored: true})
	check(t, err)
	wantEqual(t, "printed again", again.Text(), p.Text())
	for _, derive := range []func() (string, error){p.Normalized, func() (string, error) { return p.WithTags(p.Tags(), nil) }} {
		if text, err := derive(); err == nil {
			_, err = Parse(schema.Source{Text: text, Stored: true})
			check(t, err)
		}
	}
	if _, _, err := p.Formatted("serialized"); err == nil {
		unmarshalSerialized(t, p)
	}
}

func FuzzCompare(f *testing.F) {
	for i, text := range seedSchemas {
		f.Add(text, text)
		f.Add(text, seedSchemas[(i+1)%len(seedSchemas)])
	}
	f.Fuzz(func(t *testing.T, readerText, writerText string) {
		reader, readerErr := Parse(sourceOf(readerText))
		writer, writerErr := Parse(sourceOf(writerText))
		if readerErr != nil || writerErr != nil {
			return
		}
		sentences, _ := reader.Incompatibilities(writer, backward())
		if len(sentences) > schema.MaxMessages {
			t.Fatalf("got %d sentences, want at most %d", len(sentences), schema.MaxMessages)
		}
		wantEqual(t, "compared with itself", verdict(t, readerText, readerText), "")
	})
}

// FuzzRecord decodes its input as a Protobuf message, and also encodes it as if it were JSON.
func FuzzRecord(f *testing.F) {
	for _, text := range seedSchemas {
		f.Add(text, []byte("\x08\x01\x0b\x10\x01\x0c\x0a\x02\x08\x01"), "")
	}
	f.Add(naturalKinds, []byte(`{"any":-1.5e3,"price":"2.5","text":1,"date":"2024-01-31","time":"14:30","for":"1h"}`), "")
	for _, record := range wellKnownRecords {
		data, _, err := mustParse(f, allKinds).Encode([]byte(record), "Known")
		check(f, err)
		f.Add(allKinds, data, "Known")
		f.Add(allKinds, []byte(record), "Known")
	}
	f.Fuzz(func(t *testing.T, text string, input []byte, message string) {
		p, err := Parse(sourceOf(text))
		if err != nil {
			return
		}
		_, indexes, _ := p.(*parsed).messageNamed(message)
		if decoded, err := p.Decode(input, indexes); err == nil && !json.Valid(decoded) {
			t.Fatalf("%s is not JSON", decoded)
		}
		if decoded, err := p.DecodeNatural(input, indexes); err == nil && !json.Valid(decoded) {
			t.Fatalf("%s is not JSON", decoded)
		}
		if data, _, err := p.EncodeNatural(input, message); err == nil {
			_, err = p.DecodeNatural(data, indexes)
			check(t, err)
		}
		if data, _, err := p.Encode(input, message); err == nil {
			_, err = p.Decode(data, indexes)
			check(t, err)
		}
	})
}
