package protobuf

import (
	"strings"
	"testing"

	"gregor/internal/registry/schema"
)

func backward() schema.Comparison {
	return schema.Comparison{Reader: "new", Writer: "old", Budget: schema.NewBudget()}
}

func incompatibilities(t failer, reader, writer string) []string {
	t.Helper()
	sentences, err := mustParse(t, reader).Incompatibilities(mustParse(t, writer), backward())
	check(t, err)
	return sentences
}

// verdict compares two schemas, and returns the codes of their incompatibilities, separated by
// spaces.
func verdict(t failer, reader, writer string) string {
	t.Helper()
	return strings.Join(convert(incompatibilities(t, reader, writer), leadingWord), " ")
}

func in2(body string) string {
	return "package p; message M { " + body + " } message N {} enum E { Z = 0; }"
}
func in3(body string) string { return `syntax = "proto3"; ` + in2(body) }

func TestIncompatibleChangesReportTheirErrorTypes(t *testing.T) {
	const same = "the same"
	const isRequired = " [features.field_presence = LEGACY_REQUIRED];"
	const isDelimited = " [features.message_encoding = DELIMITED];"
	group := in2("optional group G = 1 { optional int32 a = 2; }")
	withReference := func(body string) string { return in3("r.R a = 1;") + "\n== r\npackage r; " + body }
	for _, c := range []struct{ old, new, backward, forward string }{
		{in3("int32 a = 1;"), in2("optional E b = 1;"), "", same},
		{in3("int32 a = 1;"), in3("sint32 a = 1;"), "FIELD_SCALAR_KIND_CHANGED", same},
		{in3("fixed32 a = 1;"), in3("float a = 1;"), "FIELD_SCALAR_KIND_CHANGED", same},
		{in3("E a = 1;"), in3("N a = 1;"), "FIELD_KIND_CHANGED", same},
		{in3("N a = 1;"), in3("M a = 1;"), "FIELD_NAMED_TYPE_CHANGED", same},
		{in3("N a = 1;"), in3("repeated .p.N a = 1;"), "", same},
		{in3("N a = 1;"), in3("N a = 1; message N {}"), "FIELD_NAMED_TYPE_CHANGED", "FIELD_NAMED_TYPE_CHANGED MESSAGE_REMOVED"},
		{in3("optional E a = 1;"), in3("repeated E a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED", same},
		{in2(""), in2("required N a = 1;"), "REQUIRED_FIELD_ADDED", "REQUIRED_FIELD_REMOVED"},
		{in2("required E a = 1; optional E b = 2;"), inEdition("E a = 1" + isRequired + "E b = 2;"), "", same},
		{in3("E a = 1; repeated E b = 2;"), inEdition("E a = 1; repeated E b = 2;"), "", same},
		{inEdition(""), inEdition("N a = 1" + isRequired), "REQUIRED_FIELD_ADDED", "REQUIRED_FIELD_REMOVED"},
		{inEdition("E a = 1;"), inEdition("repeated E a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED", same},
		{in3("N a = 1;"), inEdition("N a = 1" + isDelimited), "FIELD_KIND_CHANGED", same},
		{group, inEdition("message G { int32 a = 2; } G g = 1" + isDelimited), "", same},
		{group, inEdition("message G { bytes a = 2; } G g = 1" + isDelimited), "FIELD_SCALAR_KIND_CHANGED", same},
		{group, inEdition("message G { int32 a = 2; } G g = 1;"), "FIELD_KIND_CHANGED", same},
		{"package a;", "", "PACKAGE_CHANGED", same},
		{in3("map<int32, N> a = 1;"), in3("map<string, N> a = 1;"), "FIELD_SCALAR_KIND_CHANGED", same},
		{in3("map<int32, N> a = 1;"), in3("repeated N a = 1;"), "FIELD_KIND_CHANGED", same},
		{in3("map<int32, N> a = 1;"),
			in3("repeated X a = 1; message X { option map_entry = true; int64 key = 1; N value = 2; }"), "", same},
		{in3("N a = 1;"), in3("oneof o { N a = 1; N b = 2; }"), "", same},
		{in3("N a = 1; N b = 2;"), in3("oneof o { N a = 1; N b = 2; }"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF", ""},
		{in3("N a = 1; oneof o { N b = 2; }"), in3("oneof o { N a = 1; N b = 2; }"), "FIELD_MOVED_TO_EXISTING_ONEOF",
			"ONEOF_FIELD_REMOVED"},
		{in3("oneof o { N a = 1; }"), in3("oneof o { bytes a = 1; }"), "FIELD_KIND_CHANGED", same},
		{in3("google.protobuf.Duration a = 1;"), in3("google.protobuf.Timestamp a = 1;"), "FIELD_NAMED_TYPE_CHANGED", same},
		{withReference("message R { optional R r = 1; } message Unused {}"), withReference("message R { repeated R r = 1; }"), "", same},
		{withReference("message R {}"), in3("s.R a = 1;") + "\n== s\npackage s; message R {}", "", same},
		{withReference("message R {}"), withReference("message R { message Inner {} }"), "", "MESSAGE_REMOVED FIELD_NAMED_TYPE_CHANGED"},
	} {
		if c.forward == same {
			c.forward = c.backward
		}
		wantEqual(t, c.new+" reads "+c.old, verdict(t, c.new, c.old), c.backward)
		wantEqual(t, c.old+" reads "+c.new, verdict(t, c.old, c.new), c.forward)
	}
}

func TestIncompatibilityNamesTheFieldInAnIndirectReference(t *testing.T) {
	with := func(typ string) string {
		return in3("A a = 1;") + "\n== b\nmessage B { optional " + typ + " price = 7; }\n== a\nmessage A { map<string, B> items = 2; }"
	}
	wantEqual(t, "the sentences", strings.Join(incompatibilities(t, with("string"), with("int32")), "\n"),
		"FIELD_SCALAR_KIND_CHANGED: the field B.price (number 7) is string in the new schema, but int32 in the old schema\n"+
			"FIELD_NAMED_TYPE_CHANGED: the field A.items (number 2) has the type B, whose definition in the new schema cannot read that in the old schema")
}
