package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/registry/jsontree"
	"gregor/internal/registry/natural"

	"pgregory.net/rapid"
)

// naturalType returns a type that is not a union. A named type is unique, or always has the same
// definition. So a schema is valid unless a union has a type twice.
func (g *generator) naturalType(depth int) string {
	if depth == 0 || g.below(2) == 0 {
		return rapid.SampledFrom([]string{
			`"null"`, `"string"`, `"long"`, `"double"`, price, date, `"int"`, `"boolean"`, `"bytes"`, widePrice, fixedPrice, tinyDecimal,
			bigDecimal, scaledRecord, timeMillis, fixedUUID, duration, longAs("timestamp-millis"), longAs("local-timestamp-nanos"),
			`{"type":"enum","name":"a","symbols":["NaN","PT0S"]}`,
		}).Draw(g.t, "type")
	}
	inner := g.naturalUnion(depth - 1)
	g.names++
	name := fmt.Sprint("N", g.names)
	return rapid.SampledFrom([]string{
		record(name, inner), record(name, inner, `"int","default":0`), record(name),
		`{"type":"map","values":` + inner + `}`, `{"type":"array","items":` + inner + `}`,
	}).Draw(g.t, "container")
}

func (g *generator) naturalUnion(depth int) string {
	var branches []string
	var names []name
	for range 1 + g.below(4) {
		branch := g.naturalType(depth)
		if n := mustParse(g.t, branch).(*parsed).root.name; !slices.Contains(names, n) {
			names = append(names, n)
			branches = append(branches, branch)
		}
	}
	return unionOf(branches...)
}

// data returns any value of n, also beyond the range of its logical type, in the shortest encoding.
func (g *generator) data(n *node) string {
	pick := func(choices ...string) string { return rapid.SampledFrom(choices).Draw(g.t, "data") }
	random := func(least, most int) []byte { return rapid.SliceOfN(rapid.Byte(), least, most).Draw(g.t, "bytes") }
	switch n.kind {
	case kindBoolean:
		return pick("\x00", "\x01")
	case kindInt:
		return varint(int64(rapid.Int32().Draw(g.t, "int")))
	case kindLong:
		return varint(rapid.Int64().Draw(g.t, "long"))
	case kindDouble:
		return strings.Repeat("\x00", 6) + pick("\x00\x40", "\x00\x80", "\xf8\x7f", "\xf0\xff", "\x01\x00", "\x00\x50")
	case kindString:
		return sized(pick("", "12", "1.5", "NaN", "2024-01-31", "ä\"\x01"))
	case kindBytes:
		var number string
		if decimal, ok := natural.DecimalOf(random(0, 20), 0); ok {
			number = string(decimal.Unscaled(0))
		}
		if (n.logical == bigDecimalType{}) {
			return sized(sized(number) + g.data(unnamed(kindInt)) + pick("", "more"))
		}
		return sized(number)
	case kindFixed:
		return string(random(n.size, n.size))
	case kindEnum:
		return varint(int64(g.below(len(n.symbols))))
	case kindUnion:
		i := g.below(len(n.branches))
		return varint(int64(i)) + g.data(n.branches[i])
	case kindArray:
		return pick("", "\x02"+g.data(n.element)) + "\x00"
	case kindMap:
		return pick("", "\x02"+sized(pick("a", "map", ".map", "null", rawKey, beyondPrecisionKey))+g.data(n.element)) + "\x00"
	}
	var fields strings.Builder
	for _, f := range n.fields {
		fields.WriteString(g.data(f.typ))
	}
	return fields.String()
}

func TestEveryValueReturnsFromNaturalJSONWithTheSameBytes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{t: t}
		for range 10 {
			s := mustParse(t, g.naturalUnion(2))
			for range 10 {
				data := g.data(s.(*parsed).root)
				document, err := s.DecodeNatural([]byte(data), nil)
				if err != nil || !json.Valid(document) {
					t.Fatalf("%s: %x is decoded as %s, %v", s.Text(), data, document, err)
				}
				if back, _, err := s.EncodeNatural(document, ""); err != nil || string(back) != data {
					t.Fatalf("%s: %s is encoded as %x, %v, want %x", s.Text(), document, back, err, data)
				}
			}
		}
	})
}

// FuzzNatural compares JSON instead of bytes, because a value has several encodings. The printed
// tree stands for the JSON, because a map may repeat a key.
func FuzzNatural(f *testing.F) {
	for _, c := range naturalCases {
		f.Add(c.typ, []byte(c.data), []byte(c.json))
	}
	f.Fuzz(func(t *testing.T, text string, data, typed []byte) {
		s, err := Parse(sourceOf(text))
		if err != nil {
			return
		}
		encoded, _, _ := s.EncodeNatural(typed, "")
		for _, data := range [][]byte{data, encoded} {
			document, err := s.DecodeNatural(data, nil)
			if err != nil || len(document) > 50_000 { // a large document may exceed the limits of encoding
				continue
			}
			if !json.Valid(document) || bytes.ContainsRune(document, '\n') {
				t.Fatalf("%s is not one line of JSON", document)
			}
			back, _, err := s.EncodeNatural(document, "")
			if err != nil {
				t.Fatalf("%s is printed but not read: %v", document, err)
			}
			again, err := s.DecodeNatural(back, nil)
			want, _ := jsontree.Parse(string(document), jsontree.Syntax{})
			got, _ := jsontree.Parse(string(again), jsontree.Syntax{})
			if !sameJSON(got, want) {
				t.Fatalf("%s returns as %s, %v", document, again, err)
			}
		}
	})
}
