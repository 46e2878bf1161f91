package jsonschema

import (
	"bytes"
	"cmp"
	stdjson "encoding/json"
	"fmt"
	"unicode/utf8"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/schema"
)

// maxValues limits the number of JSON values in a document. Each uses about 100 bytes once parsed.
const maxValues = 1_000_000

type parsed struct {
	text string
	root *node
}

// Parse parses a JSON Schema with its imports. Like Confluent's registry, it checks the type of
// each keyword's value, but does not validate against the full metaschema.
func Parse(source schema.Source) (schema.Parsed, error) {
	source.Meter = cmp.Or(source.Meter, new(schema.Meter))
	tree, err := readSchema(source.Text, source.Meter)
	if err != nil {
		return nil, err
	}
	text := compact(tree)
	if text != source.Text {
		// The registry stores the compacted text, in which some numbers, such as NaN, differ from
		// the original. Parse the compacted text, so that the checks apply to exactly what is
		// stored.
		source.Meter.Reset()
		tree, err = readSchema(text, source.Meter)
		if err != nil {
			return nil, err
		}
	}
	root, err := compile(tree, source)
	if err != nil {
		return nil, err
	}
	return &parsed{text: text, root: root}, nil
}

func readSchema(text string, meter *schema.Meter) (*jsontree.Value, error) {
	tree, err := jsontree.ParseMetered(text, jsontree.Syntax{NonFinite: true, Trailing: true}, meter)
	if err != nil {
		return nil, err
	}
	if !isSchema(tree) {
		return nil, fmt.Errorf("a JSON schema must be an object or a boolean, but this is %s", tree.Kind)
	}
	return tree, nil
}

func isSchema(v *jsontree.Value) bool { return v.Is(jsontree.Object) || v.Is(jsontree.Bool) }

func compact(v *jsontree.Value) string { return v.Print(jsontree.Style{BigDecimal: true}) }

// textOf returns the value of key in object if it is a string, and otherwise "".
func textOf(object *jsontree.Value, key string) string {
	if v := object.Get(key); v.Is(jsontree.String) {
		return v.Text
	}
	return ""
}

func (p *parsed) Type() schema.Type { return schema.JSON }

func (p *parsed) Name() string { return textOf(p.root.source, "title") }

func (p *parsed) Text() string { return p.text }

func (p *parsed) Normalized() (string, error) {
	return p.root.source.Print(jsontree.Style{BigDecimal: true, SortKeys: true}), nil
}

func (p *parsed) Formatted(string) (string, bool, error) { return "", false, nil }

// Decode returns the data as compact JSON. It does not validate the data, because users especially
// need to see records that violate their schema.
func (p *parsed) Decode(data []byte, _ []int) ([]byte, error) {
	document, err := readDocument(data)
	if err != nil {
		return nil, err
	}
	json := document.Append(nil, jsontree.Style{BigDecimal: true})
	if err := checkSize(json); err != nil {
		return nil, err
	}
	return json, nil
}

// Encode compacts a JSON document and validates it. It validates the compact text, because that is
// what consumers receive.
func (p *parsed) Encode(json []byte, _ string) ([]byte, []int, error) {
	return p.encode(json, p.Decode)
}

func (p *parsed) encode(json []byte, compact func([]byte, []int) ([]byte, error)) ([]byte, []int, error) {
	data, err := compact(json, nil)
	if err != nil {
		return nil, nil, err
	}
	document, err := readDocument(data)
	if err != nil {
		return nil, nil, err
	}
	if err := validate(p.root, document); err != nil {
		return nil, nil, err
	}
	return data, nil, nil
}

// DecodeNatural is like Decode, but keeps numbers and strings as the producer wrote them. It builds
// no tree for a valid document.
func (p *parsed) DecodeNatural(data []byte, _ []int) ([]byte, error) {
	var line bytes.Buffer
	if len(data) <= schema.MaxDecodedBytes && utf8.Valid(data) && stdjson.Compact(&line, data) == nil {
		return line.Bytes(), nil
	}
	return p.Decode(data, nil) // replaces what is not UTF-8, or says where the error is
}

// EncodeNatural is like Encode, but keeps numbers and strings as they are written. So a key that is
// sent again is not respelled into another key.
func (p *parsed) EncodeNatural(json []byte, _ string) ([]byte, []int, error) {
	return p.encode(json, p.DecodeNatural)
}

func readDocument(json []byte) (*jsontree.Value, error) {
	if err := checkSize(json); err != nil {
		return nil, err
	}
	return jsontree.Parse(string(json), jsontree.Syntax{})
}

func checkSize(json []byte) error {
	if len(json) > schema.MaxDecodedBytes {
		return fmt.Errorf("the document has %d bytes, and the limit is %d", len(json), schema.MaxDecodedBytes)
	}
	if bytes.Count(json, []byte(","))+bytes.Count(json, []byte("["))+bytes.Count(json, []byte("{")) > maxValues {
		return fmt.Errorf("the document has more than %d values, counted by its commas and opening brackets", maxValues)
	}
	return nil
}
