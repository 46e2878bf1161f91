package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"gregor/internal/registry/schema"
)

// numbered concatenates fmt.Sprintf(format, i, i+1) for i from 1 to count.
func numbered(format string, count int) string {
	var out strings.Builder
	for i := 1; i <= count; i++ {
		fmt.Fprintf(&out, format, i, i+1)
	}
	return out.String()
}

func nestedText(depth int, inner string) string {
	return header + strings.Repeat("message M {", depth) + inner + strings.Repeat("}", depth)
}

func nestedData(number protowire.Number, depth int, inner []byte) []byte {
	for range depth {
		inner = protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), inner)
	}
	return inner
}

func TestHostileSchemasAreRefused(t *testing.T) {
	mustParse(t, nestedText(schema.MaxDepth, ""))
	const tooDeep = "nested deeper than 200"
	for _, c := range []struct{ text, want string }{
		{nestedText(schema.MaxDepth+1, ""), tooDeep},
		{"option a = " + strings.Repeat("[{a:", 200_000), tooDeep},
		{"option (a)" + strings.Repeat(".a", 1000) + " = 1;", tooDeep},
		{header + "message M {" + strings.Repeat("group G = 1 {", 1000), tooDeep},
		{base64.StdEncoding.EncodeToString(nestedData(4, 1, nestedData(3, 1000, nil))), tooDeep},
		{"package " + strings.Repeat("a.", 1000) + "a;", "more than 1024 bytes"},
		{"package " + strings.Repeat("a.", 500) + "a; message M {" + strings.Repeat("map<bool, X> a = 1;", 1000) + "}",
			"too costly to resolve"},
		{nestedText(190, "option a = ["+strings.Repeat("1,", 30_000)+"];"), "as the registry prints it"},
	} {
		_, err := Parse(schema.Source{Text: c.text})
		wantError(t, c.text, err, c.want)
	}
}

func TestOtherFormsOfASchemaCannotGrowWithoutLimit(t *testing.T) {
	p := mustParse(t,
		"message M { extensions "+numbered("%[1]d,", 10_000)+"0 [declaration = {type: '"+strings.Repeat("a", 100_000)+"'}]; }")
	_, normalizeErr := p.Normalized()
	_, _, serializeErr := p.Formatted("serialized")
	if !errors.Is(normalizeErr, schema.ErrTooLarge) || !errors.Is(serializeErr, schema.ErrTooLarge) {
		t.Errorf("got the errors %v and %v, want ErrTooLarge twice", normalizeErr, serializeErr)
	}
}

func TestAComparisonVisitsEachPairOnceAndKeepsToItsBudget(t *testing.T) {
	text := in3("R1 r = 1;") + "\n== r\n" + header + numbered("message R%[1]d { R%[2]d a = 1; R%[2]d b = 2; }",
		1000) + "message R1001 { R1 a = 1; }"
	for steps, want := range map[int]error{100_000: nil, 1000: schema.ErrTooCostly} {
		c := backward()
		c.Budget.Spend(schema.MaxSteps - steps)
		if _, err := mustParse(t, text).Incompatibilities(mustParse(t, text), c); !errors.Is(err, want) {
			t.Errorf("with %d steps: got the error %v, want %v", steps, err, want)
		}
	}
	if got := len(incompatibilities(t, "", numbered("message M%[1]d {}", 1000))); got != schema.MaxMessages {
		t.Errorf("got %d sentences, want %d", got, schema.MaxMessages)
	}
}

func TestHostileDataIsRefused(t *testing.T) {
	var anyInAny []byte
	for range schema.MaxDepth {
		anyInAny = append(nestedData(1, 1, []byte("/google.protobuf.Any")), nestedData(2, 1, anyInAny)...)
	}
	for _, c := range []struct{ body, data, want string }{
		{"M m = 1;", string(nestedData(1, schema.MaxDepth, nil)), "nested deeper"},
		{"google.protobuf.Any a = 1;", string(nestedData(1, 1, anyInAny)), "nested deeper"},
		{"", strings.Repeat("\x0b", 1_000_000), "damaged"},
		{"", strings.Repeat("\x08\x00", maxValues+1), "more than 2000000 values"},
		{"repeated M " + strings.Repeat("m", 100_000) + " = 1;", strings.Repeat("\x0a\x00", 10_000), "bytes as JSON"},
	} {
		_, err := mustParse(t, in3(c.body)).Decode([]byte(c.data), nil)
		wantError(t, c.body, err, c.want)
	}
}

func TestALongListNeedsLittleMoreMemoryThanItsJSON(t *testing.T) {
	const count = 900_000
	p := mustParse(t, in3("repeated int32 v = 1;"))
	for _, data := range [][]byte{nestedData(1, 1, []byte(strings.Repeat("\x07", count))), []byte(strings.Repeat("\x08\x07", count))} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		json, err := p.Decode(data, nil)
		runtime.ReadMemStats(&after)
		check(t, err)
		if got, used := strings.Count(string(json), "7"), after.TotalAlloc-before.TotalAlloc; got != count || used > 16<<20 {
			t.Errorf("decoded %d numbers with %d bytes of memory, want %d with at most 16 MiB", got, used, count)
		}
	}
}

// If each message cost a step for each declared field, this record would take 30 billion steps.
func TestUnsetFieldsThatAreNotShownCostNothing(t *testing.T) {
	const fields, messages = 18_000, 1_700_000
	var text strings.Builder
	for i := range fields {
		fmt.Fprintf(&text, "optional int32 f%d = %d;", i, i+1)
	}
	p := mustParse(t, "message List { repeated Wide items = 1; } message Wide {"+text.String()+"}")
	json, err := p.DecodeNatural([]byte(strings.Repeat("\x0a\x00", messages)), nil)
	check(t, err)
	if got := strings.Count(string(json), "{}"); got != messages {
		t.Errorf("got %d empty messages, want %d", got, messages)
	}
}
