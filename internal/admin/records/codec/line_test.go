package codec

import (
	"bytes"
	"cmp"
	"reflect"
	"strings"
	"testing"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/protocol/record"
)

func lineOf(t *testing.T, r record.Record) []byte {
	d := newDecoder(t, nil, "t", Auto)
	key, value := d.Decode(r)
	return d.Line(nil, &scan.Record{Record: r, Partition: 2}, key, value)
}

var printedValues = map[string]string{
	`{"a": 1.10}`:                      `{"a": 1.10}`,
	"{\n \"a\": 1\n}\n":                `{"a":1},"value_raw":"ewogImEiOiAxCn0K"`,
	"12345678901234567890123":          `12345678901234567890123`,
	`"quoted"`:                         `"quoted","value_format":"JSON"`,
	"null":                             `null,"value_format":"JSON"`,
	"":                                 `""`,
	"{cut \x1b\n":                      `"{cut \u001b\n"`,
	"\"\xff\"":                         `"Iv8i","value_format":"base64"`,
	"\x00\x00\x00\x00\x00\x00\x00\x2a": `42,"value_format":"long"`,
}

func TestALineNestsJSONAndNamesOtherFormats(t *testing.T) {
	for value, printed := range printedValues {
		r := record.Record{Offset: 3, Timestamp: 1896112800000, Key: []byte("42"), Value: []byte(value)}
		r.Headers = []record.Header{{Key: "h"}}
		want := `{"topic":"t","partition":2,"offset":3,"timestamp":1896112800000,"key":"42","value":` + printed +
			`,"headers":[{"key":"h","value":null}]}`
		if got := lineOf(t, r); string(got) != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	if deep := lineOf(t, record.Record{Value: bytes.Repeat([]byte("["), 16<<20)}); !bytes.Contains(deep, []byte(`"value":"[[`)) {
		t.Errorf("endless nesting gives %.100s, want a text", deep)
	}
}

// FuzzLine checks that a line gives its record's bytes back.
func FuzzLine(f *testing.F) {
	for value := range printedValues {
		f.Add([]byte(value))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _ = ParseLine(data, time.Now())
		data = append([]byte{}, data...)
		want := record.Record{Timestamp: -1, Key: data, Value: data, Headers: []record.Header{{Key: string(data), Value: data}, {Key: "h"}}}
		line := lineOf(t, want)
		d, err := ParseLine(line, time.Now())
		key, keyErr := d.Key.Encode(cmp.Or(d.Key.Format, "text"))
		value, valueErr := d.Value.Encode(cmp.Or(d.Value.Format, "text"))
		got := record.Record{Timestamp: d.Time.UnixMilli(), Key: key, Value: value, Headers: d.Headers}
		if err := cmp.Or(err, keyErr, valueErr); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s gives %+v, %v; want %+v", line, got, err, want)
		}
	})
}

func TestALineThatWouldLoseDataIsRefused(t *testing.T) {
	for line, want := range map[string]string{
		`{"key":"a","payload":"b"}`:             `"payload" is unknown`,
		`{"key":"a"}`:                           `"value" is missing`,
		`{"value":1,"value":2}`:                 "occurs twice",
		`{"value":1}{"value":2}`:                "not JSON",
		`[{"value":1}]`:                         "not an object",
		"{\"value\":\"caf\xe9\"}":               "save the file as UTF-8",
		`{"value":1,"partition":1.5}`:           "the partition is 1.5",
		`{"value":1,"timestamp":1.7e15}`:        "must be milliseconds",
		`{"value":1,"timestamp":1896112800}`:    "may be in seconds",
		`{"value":1,"value_raw":1}`:             "not base64",
		`{"value":1,"headers":["a","b"]}`:       "header 1",
		`{"value":1,"headers":[{"value":"b"}]}`: `"key" is missing`,
		`{"value":1,"transaction":"aborted"}`:   "transaction is aborted",
	} {
		if _, err := ParseLine([]byte(line), time.Now()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %q", line, err, want)
		}
	}
}
