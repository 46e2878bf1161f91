package protobuf

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"
)

// Protobuf decodes two concatenated messages as one merged message. The test concatenates two, so
// it also covers the merging of nested messages, maps and oneofs.
func TestRandomRecordsMeanWhatTheyMeanToTheLibrary(t *testing.T) {
	p, d := mustParse(t, allKinds), firstMessage(t, allKinds)
	rapid.Check(t, func(t *rapid.T) {
		data := append(marshal(t, drawMessage(t, d, drawAnyValue, 2)), marshal(t, drawMessage(t, d, drawAnyValue, 1))...)
		want, got := dynamicpb.NewMessage(d), dynamicpb.NewMessage(d)
		check(t, proto.Unmarshal(data, want))
		json, err := p.Decode(data, nil)
		check(t, err)
		check(t, protojson.Unmarshal(json, got))
		if !proto.Equal(got, want) {
			t.Fatalf("decoded %s, want %v", json, want)
		}
		data, _, err = p.Encode([]byte(protojson.Format(want)), "")
		check(t, err)
		check(t, proto.Unmarshal(data, got))
		if !proto.Equal(got, want) || len(data) != proto.Size(want) {
			t.Fatalf("encoded %v in %d bytes, want %v in %d", got, len(data), want, proto.Size(want))
		}
	})
}

var wellKnownRecords = []string{
	`{"time":"0001-01-01T00:00:00Z"}`, `{"time":"2024-05-17T12:00:00.120Z"}`, `{"time":"1969-12-31T23:59:59.000000001Z"}`,
	`{"duration":"0s"}`, `{"duration":"-0.000500s"}`, `{"duration":"315576000000s"}`, `{"mask":"aB.c,d"}`, `{"mask":""}`,
	`{"value":null}`, `{"value":{"a":[1.5,"",null,false,{}],"b":[]}}`, `{"count":"0"}`, `{"count":"-7"}`, `{"empty":{}}`, `{"any":{}}`,
	`{"any":{"@type":"x/google.protobuf.Duration","value":"1s"}}`, `{"any":{"@type":"x/google.protobuf.SourceContext","fileName":"f"}}`,
}

func TestWellKnownTypesHaveTheirOwnJSON(t *testing.T) {
	p, d := mustParse(t, allKinds), compile(t, sourceOf(allKinds)).Messages().ByName("Known")
	for _, record := range wellKnownRecords {
		want := dynamicpb.NewMessage(d)
		check(t, protojson.Unmarshal([]byte(record), want))
		data, indexes, err := p.Encode([]byte(record), "Known")
		check(t, err)
		wantEqual(t, record, fmt.Sprint(data), fmt.Sprint(marshal(t, want)))
		json, err := p.Decode(data, indexes)
		check(t, err)
		wantEqual(t, "decoded", string(json), record)
	}
}

func TestRecordsDecodeToTheExpectedJSON(t *testing.T) {
	for _, c := range []struct{ schema, in, out string }{
		{in3("int64 b = 2; E a = 1; N n = 3; optional bool o = 4; repeated N r = 5; map<bool, N> m = 6;"),
			`{}`, `{"a":"Z","b":"0","r":[],"m":{}}`},
		{in3("repeated double a_b = 1;"), `{"a_b":[1,1e10,"NaN","-Infinity"]}`, `{"aB":[1.0,1.0E10,"NaN","-Infinity"]}`},
		{in3("repeated int32 a = 1; bytes b = 2; N n = 3;"), `{"a":["1",2.0,3e2],"b":"_w","n":null}`, `{"a":[1,2,300],"b":"/w=="}`},
		{in3("F f = 1; bool again = 1; enum F { A = 1; }"), `{}`, `{"f":0}`},
		{in3("google.protobuf.Any a = 1;"), `{"a":{"value":"CAE=","@type":"x/Other"}}`, `{"a":{"@type":"x/Other","value":"CAE="}}`},
		{in3("repeated string a = 1;"), `{"a":[1.50,true]}`, `{"a":["1.50","true"]}`},
		{oldKinds, `{"a":0}`, `{"a":0,"e":"A","b":"AP9c","s":"é\n","f":"-Infinity","r":[]}`},
		{withGroup, `{"g":[{"a":1},{}]}`, `{"g":[{"a":1},{"a":0}]}`},
	} {
		p := mustParse(t, c.schema)
		data, _, err := p.Encode([]byte(c.in), "")
		if err != nil || data == nil {
			t.Fatalf("%s: got %v and the error %v, want data that is not nil", c.in, data, err)
		}
		for _, text := range []string{c.schema, serialize(t, p)} {
			json, err := mustParse(t, text).Decode(data, nil)
			check(t, err)
			wantEqual(t, c.in, string(json), c.out)
		}
	}
}

func TestADocumentThatDoesNotFitIsRefused(t *testing.T) {
	p := mustParse(t, allKinds)
	for _, c := range []struct{ message, json, want string }{
		{"", `{`, "not JSON"},
		{"", `[]`, "p.All: expected an object"},
		{"", `{"nope":1}`, `no field "nope"`},
		{"", `{"children":[{},{"i32":2147483648}]}`, "p.All.children.1.i32: expected a value of int32, but found 2147483648"},
		{"", `{"u64":-1}`, "uint64"},
		{"", `{"i64":1.5}`, "int64"},
		{"", `{"i64":1e999999999}`, "int64"},
		{"", `{"f":1e39}`, "float"},
		{"", `{"packed":[null]}`, "sint32"},
		{"", `{"color":"PINK"}`, "the enum p.All.Color"},
		{"", `{"RAW":"?"}`, "base64"},
		{"", `{"byFlag":{"yes":""}}`, "bool"},
		{"", `{"some_text":"","someText":""}`, "both its names"},
		{"", `{"number":1,"nested":{}}`, "share the oneof choice"},
		{"Known", `{"time":"today"}`, "a timestamp"},
		{"Known", `{"duration":"1m"}`, "a duration"},
		{"Known", `{"any":{"@type":"x/Other","a":1}}`, "does not define x/Other"},
		{"Nope", `{}`, "no message Nope; it has p.All"},
	} {
		_, _, err := p.Encode([]byte(c.json), c.message)
		wantError(t, c.json, err, c.want)
	}
	_, _, err := mustParse(t, oldKinds).Encode([]byte(`{}`), "")
	wantError(t, "{}", err, "the required field a is missing")
}

func TestDataThatDoesNotFitIsRefused(t *testing.T) {
	for _, c := range []struct{ schema, data, want string }{
		{in3("string a = 1;"), "\x0a\x05ab", "cut off"},
		{in3("string a = 1;"), "\x0a\x01\xff", "not UTF-8"},
		{in3("repeated float a = 1;"), "\x0a\x03abc", "cut off"},
		{in3("google.protobuf.Timestamp a = 1;"), "\x0a\x06\x10\xff\xff\xff\xff\x07", "not a timestamp"},
		{oldKinds, "", "lacks the required field p.M.a"},
	} {
		_, err := mustParse(t, c.schema).Decode([]byte(c.data), nil)
		wantError(t, c.data, err, c.want)
	}
}

func TestIndexesChooseTheMessage(t *testing.T) {
	text := header + `enum E { Z = 0; } message A {} message B { map<string, A> m = 1; message C { bool c = 1; } }`
	for text, want := range map[string]string{text: "[1 0]", descriptorOf(t, compile(t, sourceOf(text))): "[1 1]"} {
		p := mustParse(t, text)
		for _, name := range []string{"B.C", "p.B.C", ".p.B.C"} {
			_, indexes, err := p.Encode([]byte(`{}`), name)
			check(t, err)
			wantEqual(t, "the indexes of "+name, fmt.Sprint(indexes), want)
		}
		// B.C is nested message 0 or 1 of B, depending on whether the map's implicit entry type is
		// counted. Both indexes must work.
		for _, indexes := range [][]int{{1, 0}, {1, 1}} {
			json, err := p.Decode(nil, indexes)
			check(t, err)
			wantEqual(t, fmt.Sprint(indexes), string(json), `{"c":false}`)
		}
		for _, indexes := range [][]int{{2}, {-1}, {0, 0}, {1, 2}, {1, -1}, {5, 0}} {
			_, err := p.Decode(nil, indexes)
			wantError(t, fmt.Sprint(indexes), err, "no message at the indexes")
		}
	}
}

func TestTheDataDecidesBetweenNestedMessagesAfterAMap(t *testing.T) {
	text := in3(`map<string, N> m = 1; message Paid { int32 paid = 1; } message Refunded { string reason = 1; } message Last {}`)
	p := mustParse(t, normalize(t, mustParse(t, descriptorOf(t, compile(t, sourceOf(text))))))
	for want, c := range map[string]struct {
		index int
		data  string
	}{`{"paid":5}`: {0, "\x08\x05"}, `{"reason":"x"}`: {1, "\x0a\x01x"}} {
		// Java's serializer does not count the entry type of the map, and Python's does.
		for _, index := range []int{c.index, c.index + 1} {
			json, err := p.Decode([]byte(c.data), []int{0, index})
			check(t, err)
			wantEqual(t, fmt.Sprint("index ", index), string(json), want)
		}
	}
	for want, indexes := range map[string][]int{"p.M.Refunded [p.M.Paid]\n": {0, 1}, " []\n": {7, 0}} {
		wantEqual(t, fmt.Sprint("the names at ", indexes), fmt.Sprintln(DecodedMessageName(p, indexes, nil)), want)
	}
}

func BenchmarkDecodeNatural(b *testing.B) {
	p := mustParse(b, in3("int64 id = 1; string item = 2; E status = 3; double amount = 4; repeated string tags = 5;"))
	data, _, err := p.EncodeNatural([]byte(`{"id":123456,"item":"green tea","amount":125.94,"tags":["a","b"]}`), "")
	check(b, err)
	b.ReportAllocs()
	for b.Loop() {
		_, err = p.DecodeNatural(data, nil)
	}
	check(b, err)
}
