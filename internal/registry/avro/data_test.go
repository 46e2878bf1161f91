package avro

import "testing"

func TestADocumentBecomesDataAndComesBackInAvrosJSON(t *testing.T) {
	for _, c := range []struct{ schema, document, data, back string }{
		{record("R", `["null","string"]`), `{"a":"x"}`, "\x02\x02x", `{"a":{"string":"x"}}`},
		{record("R", `["int","long"],"default":1`, `"int"`), `{"b":2.0}`, "\x00\x02\x04", `{"a":{"int":1},"b":2}`},
		{"[" + record("A", `"int"`) + "," + record("B", `"string"`) + "]", `{"a":""}`, "\x02\x00", `{"a":""}`},
		{`"bytes"`, `"a\u00ff"`, "a\xff", `"aÿ"`},
		{`"float"`, `0.1`, "\xcd\xcc\xcc\x3d", `0.1`},
		{`"double"`, `"NaN"`, "\x00\x00\x00\x00\x00\x00\xf8\x7f", `"NaN"`},
	} {
		s := mustParse(t, c.schema)
		if data, _, err := s.Encode([]byte(c.document), ""); string(data) != c.data {
			t.Errorf("%s is encoded as %q, %v, want %q", c.document, data, err, c.data)
		}
		if back, err := s.Decode([]byte(c.data), nil); string(back) != c.back {
			t.Errorf("%q is decoded as %s, %v, want %s", c.data, back, err, c.back)
		}
	}
}

func TestAnArrayMayHaveSeveralBlocksWithSizes(t *testing.T) {
	got, err := mustParse(t, `{"type":"array","items":"int"}`).Decode([]byte{3, 4, 2, 4, 2, 6, 0}, nil)
	if string(got) != "[1,2,3]" {
		t.Errorf("got %s, %v, want [1,2,3]", got, err)
	}
}

func TestADocumentThatDoesNotFitIsRefusedWithItsField(t *testing.T) {
	for _, c := range []struct{ typ, value, want string }{
		{`["null",` + record("S", `"int"`) + `]`, `{"a":"1"}`, "'a.a': expected int, but found a string"},
		{record("S", `"int"`), `{}`, "'a.a': the value is missing"},
		{record("S"), `{"z":1}`, `'a': the record S has no field "z"`},
		{`["int","long"]`, `1`, "fits both int and long"},
		{`["int","long"]`, `null`, "fits no type"},
		{`"int"`, `2147483648`, "32 bits"},
		{`"long"`, `1.5`, "not a whole number"},
		{`"float"`, `1e99`, "too large"},
		{`"bytes"`, `"€"`, "not a byte"},
		{`{"type":"fixed","name":"F","size":2}`, `"x"`, "has the size 2"},
		{`{"type":"enum","name":"E","symbols":["A"]}`, `"B"`, `no symbol "B"`},
	} {
		_, _, err := mustParse(t, record("R", c.typ)).Encode([]byte(`{"a":`+c.value+`}`), "")
		wantError(t, err, c.want)
	}
}

func TestDamagedDataIsRefused(t *testing.T) {
	for _, c := range []struct{ schema, data, want string }{
		{record("R", `"int"`, `"int"`), "\x02", "'b': the data ends too early"},
		{`"int"`, "\xfe\xff\xff\xff\x7f", "too large for an int"},
		{`"string"`, "\x01", "the length -1"},
		{`"boolean"`, "\x02", "not a boolean"},
		{`["null"]`, "\x02", "nothing at the index 1"},
	} {
		_, err := mustParse(t, c.schema).Decode([]byte(c.data), nil)
		wantError(t, err, c.want)
	}
}
