package avro

import (
	"encoding/binary"
	"fmt"
	"math"
	"strings"
	"testing"
)

const (
	price        = `{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}`
	widePrice    = `{"type":"bytes","logicalType":"decimal","precision":38,"scale":2}`
	fixedPrice   = `{"type":"fixed","name":"Price","size":4,"logicalType":"decimal","precision":9,"scale":2}`
	tinyDecimal  = `{"type":"bytes","logicalType":"decimal","precision":2000000000,"scale":999999999}`
	bigDecimal   = `{"type":"bytes","logicalType":"big-decimal"}`
	date         = `{"type":"int","logicalType":"date"}`
	timeMillis   = `{"type":"int","logicalType":"time-millis"}`
	fixedUUID    = `{"type":"fixed","name":"Id","size":16,"logicalType":"uuid"}`
	duration     = `{"type":"fixed","name":"Span","size":12,"logicalType":"duration"}`
	intMap       = `{"type":"map","values":"int"}`
	scaledRecord = `{"type":"record","name":"V","connect.name":"io.debezium.data.VariableScaleDecimal",
		"fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}`
)

func longAs(logical string) string   { return fmt.Sprintf(`{"type":"long","logicalType":%q}`, logical) }
func unionOf(types ...string) string { return "[" + strings.Join(types, ",") + "]" }
func varint(n int64) string          { return string(binary.AppendVarint(nil, n)) }
func sized(data string) string       { return varint(int64(len(data))) + data }
func inRecord(value string) []byte   { return []byte(`{"a":` + value + `}`) }

type naturalCase struct{ typ, data, json string }

// naturalCases are the values that convert in both directions.
var naturalCases = []naturalCase{
	{price, sized("12"), `125.94`},
	{price, sized("\x07\xcf"), `19.99`},
	{price, sized("\x00"), `0.00`},
	{price, sized("\xff"), `-0.01`},
	{price, sized("\x80"), `-1.28`},
	{price, sized("\x00\x80"), `1.28`},
	{price, sized("12.34"), `{"beyondPrecision":2112952860.68}`},
	{price, sized(""), `{"raw":""}`},
	{price, sized(strings.Repeat("1", 400)), `{"raw":"` + strings.Repeat("1", 400) + `"}`},
	{widePrice, sized("\xff\x00\x00\x00\x00\x00\x00\x00\x01"), `-184467440737095516.15`},
	{fixedPrice, "\xff\xff\xff\x9c", `-1.00`},
	{tinyDecimal, sized("\x05"), `5E-999999999`},
	{bigDecimal, sized(sized("\x00\x96") + varint(2)), `1.50`},
	{bigDecimal, sized(sized("\x0f") + varint(-3)), `15E3`},
	{bigDecimal, sized("12"), `{"raw":"12"}`},
	{scaledRecord, varint(2) + sized("12"), `125.94`},
	{scaledRecord, varint(math.MinInt32) + sized("1"), `{"scale":-2147483648,"value":"1"}`},
	{`{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"1"}}`, sized("12"), `1259.4`},
	{`{"type":"bytes","logicalType":"decimal","precision":5,"java-class":"java.math.BigDecimal"}`, sized("12"), `12594`},
	{`{"type":"bytes","logicalType":"decimal","precision":1,"scale":2}`, sized("12"), `"12"`},
	{date, varint(19753), `"2024-01-31"`},
	{date, varint(-719528), `"0000-01-01"`},
	{date, varint(2932896), `"9999-12-31"`},
	{date, varint(2932897), `2932897`},
	{longAs("date"), varint(5), `5`},
	{timeMillis, varint(52_200_050), `"14:30:00.050"`},
	{timeMillis, varint(86_400_000), `86400000`},
	{timeMillis, varint(-1), `-1`},
	{longAs("time-micros"), varint(1), `"00:00:00.000001"`},
	{longAs("timestamp-millis"), varint(1_706_711_400_000), `"2024-01-31T14:30:00Z"`},
	{longAs("timestamp-millis"), varint(math.MaxInt64), `9223372036854775807`},
	{longAs("timestamp-micros"), varint(-1), `"1969-12-31T23:59:59.999999Z"`},
	{longAs("timestamp-nanos"), varint(math.MinInt64), `"1677-09-21T00:12:43.145224192Z"`},
	{longAs("local-timestamp-millis"), varint(1), `"1970-01-01T00:00:00.001"`},
	{longAs("local-timestamp-micros"), varint(1), `"1970-01-01T00:00:00.000001"`},
	{longAs("local-timestamp-nanos"), varint(1), `"1970-01-01T00:00:00.000000001"`},
	{`{"type":"long","connect.name":"io.debezium.time.MicroTimestamp"}`, varint(1e6), `"1970-01-01T00:00:01"`},
	{fixedUUID, "0123456789abcde\xff", `"30313233-3435-3637-3839-6162636465ff"`},
	{`{"type":"string","logicalType":"uuid"}`, sized("any"), `"any"`},
	{duration, strings.Repeat("\x00", 12), `"PT0S"`},
	{duration, strings.Repeat("\xff", 12), `"P4294967295M4294967295DT1193H2M47.295S"`},
	{`"bytes"`, sized("\x01\x90\xe9"), `"\u0001\u0090é"`},

	{unionOf(`"null"`, price), "\x00", `null`},
	{unionOf(`"null"`, price), "\x02" + sized("12"), `125.94`},
	{unionOf(`"null"`, price), "\x02" + sized(""), `{"bytes":{"raw":""}}`},
	{unionOf(price, `"string"`), "\x02" + sized("12"), `"12"`},
	{`["float","long"]`, "\x02\x04", `2`},
	{`["float","long"]`, "\x00\x00\x00\x00\x40", `2.0`},
	{`["float","null"]`, "\x00\x00\x00\xc0\x7f", `"NaN"`},
	{`["float","string"]`, "\x00\x00\x00\xc0\x7f", `{"float":"NaN"}`},
	{`["int","long"]`, "\x02\x04", `{"long":2}`},
	{unionOf(date, `"string"`), "\x00\x00", `{"int":"1970-01-01"}`},
	{unionOf(date, `"long"`), "\x00" + varint(1e9), `{"int":1000000000}`},
	{unionOf(`"null"`, intMap), "\x02\x02\x02k\x02\x00", `{"k":1}`},
	{unionOf(`"null"`, intMap), "\x02\x02\x08null\x02\x00", `{"map":{"null":1}}`},
	{unionOf(`"null"`, record("a", `"int"`)), "\x02\x02", `{"a":{"a":1}}`},
	{unionOf(record("A", `"int"`, `"int","default":0`), record("B", `"int"`)), "\x02\x02", `{"a":1}`},
	{unionOf(record("A", `"int"`), record("B", `"int"`)), "\x02\x02", `{"B":{"a":1}}`},
	{unionOf(intMap, record("B", `"int"`)), "\x02\x02", `{"B":{"a":1}}`},
}

func (c naturalCase) wantEncoded(t *testing.T, encode func([]byte, string) ([]byte, []int, error)) {
	t.Helper()
	if data, _, err := encode(inRecord(c.json), ""); string(data) != c.data {
		t.Errorf("%s: %s is encoded as %q, %v, want %q", c.typ, c.json, data, err, c.data)
	}
}

func TestValuesAreShownAndReadAsPeopleWriteThem(t *testing.T) {
	for _, c := range naturalCases {
		s := mustParse(t, record("R", c.typ))
		if got, err := s.DecodeNatural([]byte(c.data), nil); string(got) != string(inRecord(c.json)) {
			t.Errorf("%s: %q is decoded as %s, %v, want %s", c.typ, c.data, got, err, c.json)
		}
		c.wantEncoded(t, s.EncodeNatural)
	}
}

func TestOtherSpellingsOfAValueAreRead(t *testing.T) {
	for _, c := range []naturalCase{
		{price, sized("\x04\xd2"), `"12.34"`},
		{price, sized("\x04\xd2"), `"+012.3400"`},
		{price, sized("\x04\xd2"), `1234e-2`},
		{price, sized("\x04\xd2"), `"\u0004Ò"`},
		{price, sized("\x04\xb0"), `"12"`},
		{price, sized("\x00"), `-0e999999999`},
		{unionOf(`"null"`, price), "\x02" + sized("\x04\xd2"), `{"bytes":"12.34"}`},
		{unionOf(`"null"`, price), "\x02" + sized("\x04\xd2"), `"12.34"`},
		{record("S", price+`,"default":"1.5"`), sized("1.5"), `{}`},
		{`["null","string"]`, "\x02\x02a", `{"string":"a"}`},
		{`["string","float"]`, "\x02\x00\x00\x00\x40", `2`},
		{date, varint(19753), `19753`},
		{timeMillis, varint(52_200_000), `"14:30"`},
		{longAs("timestamp-millis"), varint(1_706_711_400_000), `"2024-01-31T16:30:00+02:00"`},
		{longAs("timestamp-millis"), varint(1_706_711_400_500), `"2024-01-31 14:30:00.5"`},
		{fixedUUID, "0123456789abcde\xff", `"303132333435363738396162636465FF"`},
		{fixedUUID, "0123456789abcde\xff", `"URN:UUID:30313233-3435-3637-3839-6162636465FF"`},
		{duration, "\x0e\x00\x00\x00\x07\x00\x00\x00\xf4\x01\x00\x00", `"P1Y2M1WT0.5S"`},
	} {
		c.wantEncoded(t, mustParse(t, record("R", c.typ)).EncodeNatural)
	}
}

func TestAValueThatCannotBeStoredExactlyIsRefused(t *testing.T) {
	for _, c := range []struct{ typ, json, want string }{
		{price, `12.345`, "'a': 12.345 has more decimal places than the scale of 2"},
		{price, `1e-999999999`, "scale of 2"},
		{price, `100000000`, "precision 10"},
		{unionOf(`"null"`, price), `"1e999999999"`, "precision 10"},
		{price, `"12,34"`, "not a decimal"},
		{price, `"12\n"`, "not a decimal"},
		{price, `""`, "not a decimal"},
		{price, `NaN`, "not a decimal"},
		{tinyDecimal, `1`, "more than 900 digits"},
		{bigDecimal, `"` + strings.Repeat("1", 1<<20) + `"`, "more than 900 digits"},
		{fixedPrice, `{"beyondPrecision":1e20}`, "has the size 4"},
		{strings.Replace(fixedPrice, "4", "2000000000", 1), `1`, "too large"},
		{date, `"2023-02-29"`, "not a date"},
		{date, `"2024-01-31T14:30:00Z"`, "not a date"},
		{timeMillis, `"24:00:00"`, "not a time of day"},
		{timeMillis, `"14:30:00.0001"`, "more precise"},
		{longAs("timestamp-nanos"), `"2024-01-31T14:30:00.0000000001Z"`, "more precise"},
		{longAs("timestamp-nanos"), `"2263-01-01"`, "64 bits"},
		{longAs("local-timestamp-millis"), `"2024-01-31T14:30:00+02:00"`, "without a time zone"},
		{fixedUUID, `"not-a-valid-uuid"`, "not a UUID"},
		{duration, `"P"`, "not a duration"},
		{duration, `"PT0.0001S"`, "not a duration"},
		{duration, `"P99999999999999999999D"`, "too long"},
		{unionOf(date, `"string"`), `"2024-01-31"`, "fits both"},
	} {
		_, _, err := mustParse(t, record("R", c.typ)).EncodeNatural(inRecord(c.json), "")
		wantError(t, err, c.want)
	}
}

func TestAvrosJSONTakesADecimalAsBytesOrAsANumber(t *testing.T) {
	for _, c := range []naturalCase{
		{price, sized("12"), `"12"`},
		{price, sized("1."), `"1."`},
		{price, sized("1.5"), `{"raw":"1.5"}`},
		{price, sized("\x04\xd2"), `12.34`},
		{unionOf(`"null"`, price), "\x02" + sized("\x04\xd2"), `12.34`},
		{unionOf(`"int"`, price), "\x00\x02", `1`},
	} {
		c.wantEncoded(t, mustParse(t, record("R", c.typ)).Encode)
	}
}

func TestAvrosJSONRefusesANumberInQuotesWhoseBytesAreNoDecimal(t *testing.T) {
	for _, c := range [][2]string{
		{price, `"12.34"`}, {price, `"12,34"`}, {price, `"12345"`}, {fixedPrice, `"1.5"`}, {fixedPrice, `"12.34"`},
		{bigDecimal, `"12"`}, {unionOf(`"null"`, price), `{"bytes":"12.34"}`},
	} {
		_, _, err := mustParse(t, record("R", c[0])).Encode(inRecord(c[1]), "")
		wantError(t, err, "write the number without quotes")
	}
}

func TestBytesAfterTheValueAreIgnoredUnlessTheRecordMayBeALong(t *testing.T) {
	s := mustParse(t, record("R", `"string"`))
	for _, decode := range []func([]byte, []int) ([]byte, error){s.Decode, s.DecodeNatural} {
		if got, err := decode([]byte("\x06tea\x00\x00stale"), nil); string(got) != `{"a":"tea"}` {
			t.Errorf("got %s, %v, want the value without its padding", got, err)
		}
	}
	_, err := s.DecodeNatural([]byte{0, 0, 7}, nil)
	wantError(t, err, "followed by 2 bytes")
}

func BenchmarkDecodeNatural(b *testing.B) {
	s := mustParse(b, record("R", `"long"`, `"string"`, `["null","string"]`, price, longAs("timestamp-millis")))
	data := []byte(varint(123456) + sized(strings.Repeat("tea ", 15)) + "\x02" + sized("FAILED") + sized("12") + varint(1_706_711_400_123))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := s.DecodeNatural(data, nil); err != nil {
			b.Fatal(err)
		}
	}
}

func TestEveryValidDecimalReturnsFromAvrosJSON(t *testing.T) {
	for _, c := range [][2]string{
		{price, sized("1.5")}, {price, sized("-1.5")}, {price, sized("12")}, {widePrice, sized("12.34")}, {fixedPrice, "1.25"},
	} {
		s := mustParse(t, record("R", c[0]))
		printed, _ := s.Decode([]byte(c[1]), nil)
		if data, _, err := s.Encode(printed, ""); string(data) != c[1] {
			t.Errorf("%s: %s is encoded as %q, %v, want %q", c[0], printed, data, err, c[1])
		}
	}
}
