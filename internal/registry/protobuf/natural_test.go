package protobuf

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"
)

var naturalKinds = in3(`confluent.type.Decimal any = 1; google.type.Decimal text = 2; google.type.Date date = 3;
	google.type.TimeOfDay time = 4; google.protobuf.Timestamp at = 5; google.protobuf.Duration for = 6; google.protobuf.Int64Value n = 7;
	confluent.type.Decimal price = 8 [(confluent.field_meta) = {params: [{key: "precision" value: "5"}, {key: "scale" value: "2"}]}];`)

func TestNaturalJSONHasValuesAsPeopleWriteThem(t *testing.T) {
	p := mustParse(t, naturalKinds)
	for _, c := range []struct{ key, typed, natural, usual string }{
		{"any", `"125.94"`, `125.94`, `{"value":"MTI=","precision":5,"scale":2}`},
		{"any", `-1.28e-2`, `-0.0128`, `{"value":"gA==","precision":3,"scale":4}`},
		{"any", `128e3`, `128E3`, `{"value":"AIA=","precision":3,"scale":-3}`},
		{"any", `-0.0`, `0.0`, `{"value":"AA==","precision":1,"scale":1}`},
		{"any", `"-18446744073709551617"`, `-18446744073709551617`, `{"value":"/v//////////","precision":20,"scale":0}`},
		{"price", `"+.5"`, `0.50`, `{"value":"Mg==","precision":5,"scale":2}`},
		{"text", `"+.5"`, `0.5`, `{"value":"0.5"}`},
		{"price", `1`, `1.00`, `{"value":"ZA==","precision":5,"scale":2}`},
		{"price", `0.0100`, `0.01`, `{"value":"AQ==","precision":5,"scale":2}`},
		{"text", `"2.50"`, `2.50`, `{"value":"2.50"}`},
		{"date", `"2024-02-29"`, `"2024-02-29"`, `{"year":2024,"month":2,"day":29}`},
		{"time", `"14:30"`, `"14:30:00"`, `{"hours":14,"minutes":30,"seconds":0,"nanos":0}`},
		{"time", `"0:00:01.5"`, `"00:00:01.500"`, `{"hours":0,"minutes":0,"seconds":1,"nanos":500000000}`},
		{"at", `"1969-01-31 14:30"`, `"1969-01-31T14:30:00Z"`, `"1969-01-31T14:30:00Z"`},
		{"for", `"-1m0.5s"`, `"-60.500s"`, `"-60.500s"`},
		{"for", `"315576000000s"`, `"315576000000s"`, `"315576000000s"`},
		{"n", `9007199254740993`, `9007199254740993`, `"9007199254740993"`},
	} {
		record := func(value string) string { return fmt.Sprintf(`{%q:%s}`, c.key, value) }
		for _, in := range []string{c.typed, c.natural, c.usual} {
			data, _, err := p.EncodeNatural([]byte(record(in)), "")
			check(t, err)
			usual, err := p.Decode(data, nil)
			check(t, err)
			wantEqual(t, in, string(usual), record(c.usual))
			wantEqual(t, in, naturalAgain(t, naturalKinds, record(in)), record(c.natural))
		}
	}
}

func naturalAgain(t *testing.T, text, record string) string {
	t.Helper()
	p := mustParse(t, text)
	data, _, err := p.EncodeNatural([]byte(record), "")
	check(t, err)
	json, err := p.DecodeNatural(data, nil)
	check(t, err)
	return string(json)
}

func TestAValueWithoutANaturalFormShowsItsFields(t *testing.T) {
	for _, record := range []string{
		`{"any":{"value":"","precision":0,"scale":0}}`, `{"any":{"value":"MTI=","precision":2,"scale":0}}`,
		`{"any":{"value":"AQ==","precision":0,"scale":2000000000}}`, `{"price":{"value":"AQ==","precision":5,"scale":3}}`,
		`{"text":{"value":"1,\"a\":2"}}`, `{"date":{"year":0,"month":2,"day":3}}`, `{"date":{"year":2023,"month":2,"day":29}}`,
		`{"time":{"hours":24,"minutes":0,"seconds":0,"nanos":0}}`, `{"at":{"seconds":1715947200000,"nanos":0}}`,
		`{"for":{"seconds":1,"nanos":-1}}`,
	} {
		wantEqual(t, "decoded", naturalAgain(t, naturalKinds, record), record)
	}
	const record = `{"date":{"era":"x"}}`
	redefined := naturalKinds + "\n== d\npackage google.type; message Date { optional string era = 9; }"
	wantEqual(t, "another type of the same name", naturalAgain(t, redefined, record), record)
}

func TestNaturalJSONShowsDefaultsOnlyOfFieldsWithoutPresence(t *testing.T) {
	wantEqual(t, "proto3", naturalAgain(t, in3("E e = 1; int64 n = 2; optional bool o = 3;"), `{}`), `{"e":"Z","n":0}`)
	wantEqual(t, "proto2", naturalAgain(t, oldKinds, `{"a":0}`), `{"a":0,"r":[]}`)
}

func TestANaturalValueThatDoesNotFitIsRefused(t *testing.T) {
	for record, want := range map[string]string{
		`{"price":1.234}`:                          "p.M.price: 1.234 has more decimal places than the scale of 2",
		`{"price":1000}`:                           "too large for a decimal with the precision 5",
		`{"price":1e999999999}`:                    "too large",
		`{"any":0.1e-999999999}`:                   "more than 900 digits",
		`{"any":"1e99999999999999999999"}`:         "p.M.any",
		`{"any":` + strings.Repeat("1", 901) + `}`: "more than 900 digits",
		`{"any":"12,34"}`:                          "a decimal such as",
		`{"text":NaN}`:                             "a decimal such as",
		`{"date":"2023-02-29"}`:                    "a date such as",
		`{"time":true}`:                            "a time of day",
		`{"at":"15m"}`:                             "a timestamp",
		`{"at":"2024-01-31T14:30:00.0000000001Z"}`: "more precise",
		`{"time":"14:30:00.0000000001"}`:           "more precise",
		`{"for":"1.0000000001s"}`:                  "a duration",
		`{"for":5}`:                                "a duration",
	} {
		_, _, err := mustParse(t, naturalKinds).EncodeNatural([]byte(record), "")
		wantError(t, record, err, want)
	}
}

func TestEncodingNaturalJSONGivesTheRecordThatWasDecoded(t *testing.T) {
	for _, text := range []string{allKinds, oldKinds, withGroup, editionKinds} {
		compiled := compile(t, sourceOf(text))
		forms := []string{text, normalize(t, mustParse(t, text))}
		if text != withGroup {
			forms = append(forms, descriptorOf(t, compiled), normalize(t, mustParse(t, descriptorOf(t, compiled))))
		}
		for _, form := range forms {
			p, d := mustParse(t, form), compiled.Messages().Get(0)
			rapid.Check(t, func(t *rapid.T) {
				want, got := drawMessage(t, d, drawAnyValue, 1), dynamicpb.NewMessage(d)
				json, err := p.DecodeNatural(marshal(t, want), nil)
				check(t, err)
				name, _ := DecodedMessageName(p, nil, nil)
				data, _, err := p.EncodeNatural(json, name)
				check(t, err)
				check(t, proto.Unmarshal(data, got))
				if !proto.Equal(got, want) || len(data) != proto.Size(want) {
					t.Fatalf("%s became %v in %d bytes, want %v in %d, with %s", json, got, len(data), want, proto.Size(want), p.Text())
				}
			})
		}
	}
}

func TestAFieldIsReadUnderBothItsNames(t *testing.T) {
	for _, record := range []string{`{"order_id":5}`, `{"orderId":5}`} {
		wantEqual(t, record, naturalAgain(t, in3("int32 order_id = 1;"), record), `{"orderId":5}`)
	}
}

func TestNaturalJSONNamesTheOtherMessagesThatARecordMayBe(t *testing.T) {
	p := mustParse(t, in3(`map<string, N> m = 1; message Paid { int32 paid = 1; } message Refunded { int32 refunded = 1; }`))
	for index, want := range []string{`{"paid":5}`, `{"refunded":5,"@mayAlsoBe":["p.M.Paid"]}`, `{"refunded":5}`} {
		json, err := p.DecodeNatural([]byte("\x08\x05"), []int{0, index})
		check(t, err)
		wantEqual(t, fmt.Sprint("index ", index), string(json), want)
	}
	json, err := p.Decode([]byte("\x08\x05"), []int{0, 1})
	check(t, err)
	wantEqual(t, "Confluent's JSON", string(json), `{"refunded":5}`)
	_, _, err = p.EncodeNatural([]byte(`{"refunded":5,"@mayAlsoBe":["p.M.Paid"]}`), "M.Refunded")
	wantError(t, "the record written again", err, "the type of this record is uncertain")
}

func TestNaturalJSONIsMarkedIfThereAreTooManyMessagesToTry(t *testing.T) {
	body := ""
	for i := range 40 {
		body += fmt.Sprintf("map<string, N> m%d = %d; message Kind%[1]d { int32 n%[1]d = 1; }", i, i+1)
	}
	json, err := mustParse(t, in3(body)).DecodeNatural([]byte("\x08\x05"), []int{0, 35})
	check(t, err)
	wantEqual(t, "the record", string(json), `{"n35":5,"@mayAlsoBe":["p.M.*"]}`)
}
