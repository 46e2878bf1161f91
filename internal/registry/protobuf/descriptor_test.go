package protobuf

import (
	"context"
	_ "embed"
	"encoding/base64"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"gregor/internal/registry/schema"
)

//go:embed testdata/all.proto
var allKinds string

const oldKinds = `package p; option java_package = "x"; enum E { A = 3; B = 4; reserved 6 to 8; reserved "C"; }
message M {
  required int32 a = 1 [default = -0x10]; optional E e = 2; optional bytes b = 3 [default = "\000\377\\"];
  optional string s = 4 [default = "é\n"]; optional float f = 5 [default = -inf]; repeated int32 r = 6 [packed = true];
  reserved 20 to 30; extensions 100 to max; extend M { optional M m = 100; }
}`

const withGroup = `package p; message M { repeated group G = 1 { optional int32 a = 2; } }`

// compile compiles the schema with protocompile, which shares no code with this package.
func compile(t failer, source schema.Source) protoreflect.FileDescriptor {
	t.Helper()
	meta := sourceOf(builtinText).Imports[0]
	texts := map[string]string{"main": source.Text, meta.Name: meta.Text + `import "google/protobuf/descriptor.proto";`}
	for _, imported := range source.Imports {
		texts[imported.Name] = imported.Text
	}
	resolver := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(texts)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(resolver)}
	files, err := compiler.Compile(context.Background(), "main")
	if err != nil {
		t.Fatalf("%v in %s", err, source.Text)
	}
	return files[0]
}

func marshal(t failer, m proto.Message) []byte {
	data, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	check(t, err)
	return data
}

func descriptorOf(t failer, f protoreflect.FileDescriptor) string {
	return base64.StdEncoding.EncodeToString(marshal(t, protodesc.ToFileDescriptorProto(f)))
}

func serialize(t failer, p schema.Parsed) string {
	text, _, err := p.Formatted("serialized")
	check(t, err)
	return text
}

func normalize(t failer, p schema.Parsed) string {
	text, err := p.Normalized()
	check(t, err)
	return text
}

func unmarshalSerialized(t failer, p schema.Parsed) *descriptorpb.FileDescriptorProto {
	data, err := base64.StdEncoding.DecodeString(serialize(t, p))
	check(t, err)
	var d descriptorpb.FileDescriptorProto
	check(t, proto.Unmarshal(data, &d))
	return &d
}

func TestSchemaRoundTripsThroughItsDescriptor(t *testing.T) {
	tagged := header + `import public "confluent/meta.proto";
		message M { int32 a = 1 [(confluent.field_meta).tags = "A", (confluent.field_meta) = {params: {key: "k", value: "v"} tags: "B"}]; }`
	for _, text := range []string{allKinds, oldKinds, tagged} {
		p := mustParse(t, text)
		wantEqual(t, "after the round trip", normalize(t, mustParse(t, serialize(t, p))), normalize(t, p))
	}
}

func TestTheLibraryLoadsADescriptorAsItCompilesTheText(t *testing.T) {
	for _, text := range []string{allKinds, oldKinds, withGroup} {
		loaded, err := protodesc.NewFile(unmarshalSerialized(t, mustParse(t, text)), protoregistry.GlobalFiles)
		check(t, err)
		fields := compile(t, sourceOf(text)).Messages().Get(0).Fields()
		for i := range fields.Len() {
			f := loaded.Messages().Get(0).Fields().ByNumber(fields.Get(i).Number())
			got := protodesc.ToFieldDescriptorProto(f)
			got.JsonName = proto.String(f.JSONName())
			wantEqual(t, "the field", got.String(), protodesc.ToFieldDescriptorProto(fields.Get(i)).String())
		}
	}
}

func TestADescriptorNamesWhatAClientNeedsToLinkIt(t *testing.T) {
	d := unmarshalSerialized(t, mustParse(t, header+`import "nowhere"; import "a"; message M { A a = 1; M m = 2; google.type.Date d = 3; }`+
		"\n== a\npackage p; message A {}"))
	names := convert(d.MessageType[0].Field, (*descriptorpb.FieldDescriptorProto).GetTypeName)
	wantEqual(t, "the types", strings.Join(names, " "), ".p.A M google.type.Date")
	wantEqual(t, "the imports", strings.Join(d.Dependency, " "), "a google/type/date.proto")
}

// Confluent's Python client registers Google's well-known .proto files as schemas, while other
// clients rely on the registry's built-in copies. The registry must accept Google's files, and find
// them compatible with its own.
func TestGooglesDescriptorsAreAcceptedAndFitTheBuiltinFiles(t *testing.T) {
	for _, name := range strings.Fields("any api descriptor duration empty field_mask source_context struct timestamp type wrappers") {
		path := "google/protobuf/" + name + ".proto"
		real, err := protoregistry.GlobalFiles.FindFileByPath(path)
		check(t, err)
		p := mustParse(t, descriptorOf(t, real))
		wantEqual(t, path, mustParse(t, serialize(t, p)).Text(), p.Text())
		user := header + "message M { " + p.Name() + " a = 1; }"
		wantEqual(t, path, verdict(t, user, user+"\n== "+path+"\n"+p.Text()), "")
	}
}

func TestTheBuiltinFilesHaveNoUnknownType(t *testing.T) {
	for _, builtin := range sourceOf(builtinText).Imports {
		_, err := Parse(schema.Source{Text: builtin.Text})
		check(t, err)
	}
}

func TestTheBuiltinDescriptorHasEveryFieldOfGoogles(t *testing.T) {
	googles := mustParse(t, descriptorOf(t, descriptorpb.File_google_protobuf_descriptor_proto))
	googles.(*parsed).file.eachMessage(func(m *message) {
		for number, want := range m.layout().byNumber {
			got := googleMessage(m.localName()).layout().byNumber[number]
			if got == nil || got.name != want.name || got.features != want.features || got.defaultValue.raw != want.defaultValue.raw {
				t.Errorf("%s: got %+v, want %+v", place{m, want.field}, got, want)
			}
		}
	})
}

func TestANormalizedEnumWithANegativeConstantIsServedWithZeroFirst(t *testing.T) {
	loaded := load(t, normalize(t, mustParse(t, header+"enum E { ZERO = 0; NEGATIVE = -1; }")))
	wantEqual(t, "the first constant", string(loaded.Enums().Get(0).Values().Get(0).Name()), "ZERO")
}
