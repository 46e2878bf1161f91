package formats

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

// numbered repeats text count times, replacing @ with 1, 2, 3 and so on.
func numbered(count int, text string) string {
	var out strings.Builder
	for i := range count {
		out.WriteString(strings.ReplaceAll(text, "@", strconv.Itoa(i+1)))
	}
	return out.String()
}

// nestedConstants returns a JSON schema with 190 nested "const" objects, and a $ref to each.
func nestedConstants() string {
	const depth = 190
	var refs string
	for i := range depth {
		refs += `{"$ref":"#/x` + strings.Repeat("/const", i) + `"},`
	}
	return `{"anyOf":[` + refs + `{}],"x":` + strings.Repeat(`{"const":`, depth) +
		`"` + numbered(50_000, "a") + `"` + strings.Repeat("}", depth+1)
}

func TestTextsThatGrowInMemoryAreRefusedEvenIfStored(t *testing.T) {
	for _, c := range []struct {
		name    string
		typ     schema.Type
		text    string
		imports int // the number of imported schemas, each with the same text
	}{
		{"nested constants", schema.JSON, nestedConstants(), 0},
		{"nodes", schema.JSON, `{"anyOf":[` + numbered(160_000, `{},`) + `{}]}`, 0},
		{"imported values", schema.JSON, `{"x":[` + numbered(10_000, "0,") + `0]}`, 40},
		{"imported values", schema.Avro, `{"type":"int","x":[` + numbered(10_000, "0,") + `0]}`, 40},
		{"imported values", schema.Protobuf, `option a = [` + numbered(10_000, "0,") + `0];`, 40},
		{"slow numbers", schema.Avro, `{"type":"int","x":[` + numbered(500, "5e-324,") + `0]}`, 40},
		{"slow numbers", schema.Protobuf, `option a = [` + numbered(20_000, "5e-324,") + `0];`, 0},
		{"long aliases", schema.Avro,
			`{"type":"fixed","size":1,"name":"` + numbered(990, "n") + `.F","aliases":[` + numbered(30_000, `"a@",`) + `"a"]}`, 0},
		{"a descriptor", schema.Protobuf, base64.StdEncoding.EncodeToString([]byte(strings.Repeat("\x22\x00", 310_000))), 0},
	} {
		source := schema.Source{Text: c.text, Stored: true}
		for i := range c.imports {
			source.Imports = append(source.Imports, schema.Import{Name: fmt.Sprint("r", i), Text: c.text})
		}
		if _, err := Parse(c.typ, source); !errors.Is(err, schema.ErrTooLarge) {
			t.Errorf("%s in %s: got %v, want ErrTooLarge", c.name, c.typ, err)
		}
	}
}

func TestOrdinarySchemasOfTheLargestSizeFit(t *testing.T) {
	for typ, text := range map[schema.Type]string{
		schema.Avro: `{"type":"record","name":"R","fields":[` +
			numbered(18_000, `{"name":"f@","type":["null","int"],"default":null},`) + `{"name":"f","type":"int"}]}`,
		schema.JSON:     `{"properties": {` + numbered(27_000, `"f@":{"type":["null","string"]},`) + `"f":{}}}`,
		schema.Protobuf: `syntax = "proto3"; message M {` + numbered(42_000, "int32 f@ = @;") + "}",
	} {
		if size := len(mustParse(t, typ, schema.Source{Text: text}).Text()); size < schema.MaxBytes*95/100 {
			t.Errorf("%s: the example has only %d bytes, want nearly %d", typ, size, schema.MaxBytes)
		}
	}
}
