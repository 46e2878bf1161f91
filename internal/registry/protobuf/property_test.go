package protobuf

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"
)

// sketch describes a randomly generated protobuf field. sketch.form is one of: "" for a plain
// field, "map", a label such as "repeated", or the name of a oneof.
type sketch struct {
	typ, form string
}

// design describes a generated schema with the messages M and N, plus a message R that it imports
// from another schema. A field's index in the array determines its field number. An entry without a
// type means that the field does not exist.
type design struct {
	syntax   string
	messages [3][4]sketch
}

func (s sketch) isInOneof() bool { return s.form == "x" || s.form == "y" }
func (s sketch) isNumeric() bool {
	return !slices.Contains([]string{"string", "bytes", "N", "R"}, s.typ)
}

func (d *design) draw(t *rapid.T, message int) sketch {
	types := strings.Split("int32,,int64,string,sint32,bytes,uint32,uint64,bool,E,sint64,fixed32,sfixed32,fixed64,sfixed64,float,double",
		",")
	forms := []string{optional, "x", repeated, "", "map", "y"}
	if d.syntax == proto2 {
		forms[3] = required
	}
	types = append([]string{"N", "R"}[message:], types...)
	return sketch{rapid.SampledFrom(types).Draw(t, "type"), rapid.SampledFrom(forms).Draw(t, "form")}
}

func drawDesign(t *rapid.T) design {
	d := design{syntax: rapid.SampledFrom([]string{proto3, proto2}).Draw(t, "syntax")}
	for m := range d.messages {
		for f := range d.messages[m] {
			d.messages[m][f] = d.draw(t, m)
		}
	}
	return d
}

func (d design) mutated(t *rapid.T) design {
	for range rapid.IntRange(1, 2).Draw(t, "changes") {
		m := rapid.IntRange(0, 2).Draw(t, "message")
		f := &d.messages[m][rapid.IntRange(0, 3).Draw(t, "field")]
		other := d.draw(t, m)
		if rapid.Bool().Draw(t, "changes the type") {
			f.typ = other.typ
		} else {
			f.form = other.form
		}
	}
	return d
}

func (d design) String() string {
	return fmt.Sprintf(
		"syntax = %[1]q; import 'r'; message M {%[2]s} message N {%[3]s}\n== r\nsyntax = %[1]q; message R {%[4]s} enum E { A = 0; B = 1; }",
		d.syntax, bodyOf(d.messages[0]), bodyOf(d.messages[1]), bodyOf(d.messages[2]))
}

func bodyOf(fields [4]sketch) string {
	parts := map[string]string{}
	for i, f := range fields {
		rest := fmt.Sprintf(" f%d = %[1]d; ", i+1)
		switch {
		case f.typ == "":
		case f.isInOneof():
			parts[f.form] += f.typ + rest
		case f.form == "map":
			parts[""] += "map<string, " + f.typ + ">" + rest
		default:
			parts[""] += f.form + " " + f.typ + rest
		}
	}
	for _, name := range []string{"x", "y"} {
		if parts[name] != "" {
			parts[""] += "oneof " + name + " {" + parts[name] + "} "
		}
	}
	return parts[""]
}

// isKnownLoss reports whether the schemas differ by a change that always loses data, but that
// Confluent's registry accepts as compatible. See TestConfluentAcceptsSomeLossyChanges for
// examples.
func isKnownLoss(reader, writer design) bool {
	for m := range reader.messages {
		for f, r := range reader.messages[m] {
			switch w := writer.messages[m][f]; {
			case r.typ == "" || w.typ == "" || r.form == w.form:
			case r.isInOneof() && w.isInOneof(),
				r.form == required && !r.isNumeric(),
				w.form == repeated && w.isNumeric() && (r.form == "" || r.isInOneof()),
				(r.isInOneof() || w.isInOneof()) && (r.typ != w.typ || r.form == "map" || w.form == "map" || r.typ == "R"):
				return true
			}
		}
	}
	return false
}

func TestDataOfACompatibleSchemaIsRead(t *testing.T) {
	var read, refused, excused int
	rapid.Check(t, func(t *rapid.T) {
		writer := drawDesign(t)
		written := firstMessage(t, writer.String())
		for range 10 {
			switch reader := writer.mutated(t); {
			case reader == writer:
			case verdict(t, reader.String(), writer.String()) != "":
				refused++
			case isKnownLoss(reader, writer):
				excused++
			default:
				read++
				target := firstMessage(t, reader.String())
				for range 3 {
					if err := readAs(t, target, drawMessage(t, written, drawSmallValue, 3)); err != nil {
						t.Fatalf("%v\nwriter: %s\nreader: %s", err, writer, reader)
					}
				}
			}
		}
	})
	t.Logf("%d pairs were read, %d refused and %d excused", read, refused, excused)
	if all := read + refused + excused; read < all/8 || refused < all/8 || excused > all/4 {
		t.Error("want an eighth of the pairs read, an eighth refused, and at most a quarter excused")
	}
}

// Confluent's registry accepts these changes as compatible, although they lose data. gregor must
// accept them too.
func TestConfluentAcceptsSomeLossyChanges(t *testing.T) {
	for name, c := range map[string]struct{ old, new, record string }{
		"bytes become a string":               {in3("bytes a = 1;"), in3("string a = 1;"), `{"a":"/w=="}`},
		"an integer gets a smaller range":     {in3("int64 a = 1;"), in3("int32 a = 1;"), `{"a":4294967297}`},
		"packed numbers become one number":    {in3("repeated int32 a = 1;"), in3("int32 a = 1;"), `{"a":[1]}`},
		"a string becomes required":           {in2("optional string a = 1;"), in2("required string a = 1;"), `{}`},
		"a type changes on entering a oneof":  {in3("int32 a = 1;"), in3("oneof o { string a = 1; }"), `{"a":1}`},
		"a type changes on leaving its oneof": {in3("oneof o { int32 a = 1; }"), in3("string a = 1;"), `{"a":1}`},
		"two oneofs become one": {
			in3("oneof x { N a = 1; } oneof y { N b = 2; }"), in3("oneof x { N a = 1; N b = 2; }"), `{"a":{},"b":{}}`,
		},
		"a group changes": {withGroup, strings.Replace(withGroup, "int32", "string", 1), `{"g":[{"a":1}]}`},
	} {
		wantEqual(t, name, verdict(t, c.new, c.old), "")
		record := dynamicpb.NewMessage(firstMessage(t, c.old))
		check(t, protojson.Unmarshal([]byte(c.record), record))
		if readAs(t, firstMessage(t, c.new), record) == nil {
			t.Errorf("%s: %s is read without a loss", name, c.record)
		}
	}
}

func firstMessage(t failer, text string) protoreflect.MessageDescriptor {
	return compile(t, sourceOf(text)).Messages().Get(0)
}

// readAs encodes a record, and decodes it with the reader's schema, using the protobuf library. It
// returns an error if a field that is in both schemas loses its value.
func readAs(t failer, reader protoreflect.MessageDescriptor, record *dynamicpb.Message) error {
	got := dynamicpb.NewMessage(reader)
	if err := proto.Unmarshal(marshal(t, record), got); err != nil {
		return err
	}
	return findLoss(got, record)
}

func findLoss(got, want protoreflect.Message) error {
	for w := range want.Range {
		r := got.Descriptor().Fields().ByNumber(w.Number())
		if r == nil {
			continue
		}
		read, written := flatten(got, r), flatten(want, w)
		isMerged := w.IsList() && !r.IsList()
		if isMerged {
			written = written[len(written)-1:] // By Protobuf's rules the last scalar counts, and messages are merged.
		}
		if len(read) != len(written) {
			return fmt.Errorf("%s has %d values, want %d", r.FullName(), len(read), len(written))
		}
		if isMerged && r.Message() != nil {
			continue
		}
		for i := range read {
			if err := compareValues(read[i], written[i]); err != nil {
				return fmt.Errorf("%s: %w", r.FullName(), err)
			}
		}
	}
	return nil
}

// flatten returns the values of a field as a list. The iteration order of maps does not matter,
// because the generated maps have only one entry.
func flatten(m protoreflect.Message, f protoreflect.FieldDescriptor) (values []any) {
	v := m.Get(f)
	switch {
	case f.IsMap():
		for key, value := range v.Map().Range {
			values = append(values, key.Interface(), value.Interface())
		}
	case f.IsList():
		for i := range v.List().Len() {
			values = append(values, v.List().Get(i).Interface())
		}
	case m.Has(f) || !f.HasPresence():
		values = append(values, v.Interface())
	}
	return values
}

func compareValues(got, want any) error {
	gotMessage, isMessage := got.(protoreflect.Message)
	if wantMessage, wasMessage := want.(protoreflect.Message); isMessage && wasMessage {
		return findLoss(gotMessage, wantMessage)
	}
	if plain(got) != plain(want) {
		return fmt.Errorf("got %v, want %v", got, want)
	}
	return nil
}

// plain formats a value independently of its protobuf type. For example, true and 1 both become
// "1".
func plain(v any) string {
	switch v := v.(type) {
	case []byte:
		return string(v)
	case bool:
		return map[bool]string{false: "0", true: "1"}[v]
	}
	return fmt.Sprint(v)
}
