package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

// doubling returns an Avro schema of 40 nested records, each with two fields of the next record
// type. One value therefore contains 2^40 empty records. The attributes string is appended to each
// field's JSON.
func doubling(attributes string) string {
	text := record("R0")
	for i := range 40 {
		text = record(fmt.Sprint("R", i+1), text+attributes, fmt.Sprintf(`"R%d"`, i)+attributes)
	}
	return text
}

// linked returns an Avro union of count record types, all named R but in different namespaces. Type
// i has one field, whose type is number next(i).
func linked(count int, next func(i int) int) string {
	return list(count, func(i int) string { return record(fmt.Sprintf("n%d.R", i), fmt.Sprintf(`"n%d.R"`, next(i))) })
}

func enums(count int, prefix string) string {
	return list(count, func(i int) string { return fmt.Sprintf(`{"type":"enum","name":"%s%d","symbols":[]}`, prefix, i) })
}

func TestSchemasBeyondTheLimitsAreRefused(t *testing.T) {
	for _, c := range [][2]string{
		{strings.Repeat(`{"type":"array","items":`, 10_000), "nested more than"},
		{linked(5000, func(i int) int { return (i + 1) % 5000 }), "nested more than"},
		{record(strings.Repeat("n.", maxNameBytes) + "R"), "more than 1000 bytes"},
		{record("R", `"R","default":{}`), "contains itself"},
		{doubling(`,"default":{}`), "too costly"},
	} {
		_, err := Parse(sourceOf(c[0]))
		wantError(t, err, c[1])
	}
}

func TestLargeSchemasAreComparedWithinTheBudget(t *testing.T) {
	for _, text := range []string{doubling(""), linked(10_000, func(i int) int { return max(i-1, 0) })} {
		s := mustParse(t, text)
		if messages, err := compare(s, s); len(messages) > 0 || err != nil {
			t.Errorf("%.50s does not read itself: %q, %v", text, messages, err)
		}
	}
	messages, err := compare(mustParse(t, enums(5000, "A")), mustParse(t, enums(5000, "B")))
	if len(messages) != schema.MaxMessages {
		t.Errorf("got %d sentences and %v, want %d", len(messages), err, schema.MaxMessages)
	}
}

func TestCostlyComparisonsAreRefused(t *testing.T) {
	cycle := func(count int) string { return linked(count, func(i int) int { return (i + 1) % count }) }
	for _, c := range [][2]string{{cycle(59), cycle(61)}, {enums(5000, "x.E"), enums(5000, "y.E")}} {
		if _, err := compare(mustParse(t, c[0]), mustParse(t, c[1])); !errors.Is(err, schema.ErrTooCostly) {
			t.Errorf("%.50s: got %v, want ErrTooCostly", c[0], err)
		}
	}
}

func TestDataThatGrowsBeyondTheLimitsIsRefused(t *testing.T) {
	const nulls = `{"type":"array","items":"null"}`
	for _, c := range []struct {
		schema string
		data   []byte
		want   string
	}{
		{nulls, binary.AppendVarint(nil, 1<<60), "larger than"},
		{nulls, append(binary.AppendVarint(nil, -1<<63), 0), "larger than"},
		{doubling(""), nil, "larger than"},
		{record("R", `"R"`), nil, "nested more than"},
		{record("R", `["R","null"]`), make([]byte, 1<<20), "nested more than"},
	} {
		_, err := mustParse(t, c.schema).Decode(c.data, nil)
		wantError(t, err, c.want)
	}
}

func TestDocumentsThatAreCostlyToEncodeAreRefused(t *testing.T) {
	for _, c := range [][2]string{
		{doubling(`,"default":{}`), `{}`},
		{record("R", `"R","default":{}`), `{}`},
		{`{"type":"array","items":"double"}`, list(schema.MaxSteps/stepsPerSlowNumber, func(int) string { return "1e1" })},
		{record("A", `["A",`+record("B", `["A","B"]`)+`]`), strings.Repeat(`{"a":`, 100) + "1" + strings.Repeat("}", 100)},
	} {
		s, err := Parse(schema.Source{Text: c[0], Stored: true})
		if err != nil {
			t.Fatal(err)
		}
		_, _, err = s.Encode([]byte(c[1]), "")
		wantError(t, err, "too costly")
	}
}
