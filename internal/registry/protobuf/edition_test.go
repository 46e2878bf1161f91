package protobuf

import (
	_ "embed"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

var (
	//go:embed testdata/edition2023.proto
	editionKinds string
	//go:embed testdata/edition2024.proto
	newestKinds string
)

func inEdition(body string) string { return `edition = "2023"; ` + in2(body) }

// load loads the descriptor that the registry serves, as a deserializer does.
func load(t failer, text string) protoreflect.FileDescriptor {
	t.Helper()
	loaded, err := protodesc.NewFile(unmarshalSerialized(t, mustParse(t, text)), protoregistry.GlobalFiles)
	check(t, err)
	return loaded
}

// meaningOf lists how the fields of the first message and the enums of a file behave.
func meaningOf(file protoreflect.FileDescriptor) string {
	meanings := map[protoreflect.Name]string{}
	fields := file.Messages().Get(0).Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		meanings[f.Name()] = fmt.Sprintln(f.Number(), f.Kind(), f.Cardinality(), f.HasPresence(), f.IsPacked(), f.Default())
	}
	for i := range file.Enums().Len() {
		e := file.Enums().Get(i)
		meanings[e.Name()] = fmt.Sprintln(e.IsClosed(), e.Values().Get(0).Name())
	}
	return fmt.Sprint(meanings)
}

func TestEveryFormOfAnEditionMeansWhatItsTextMeans(t *testing.T) {
	p, compiled := mustParse(t, editionKinds), compile(t, sourceOf(editionKinds))
	for _, text := range []string{p.Text(), normalize(t, p)} {
		wantEqual(t, "compiled", meaningOf(compile(t, sourceOf(text))), meaningOf(compiled))
		wantEqual(t, "served", meaningOf(load(t, text)), meaningOf(compiled))
	}
	stored := mustParse(t, descriptorOf(t, compiled)).Text()
	wantEqual(t, "sent as a descriptor", meaningOf(load(t, stored)), meaningOf(compiled))
}

func TestEdition2024KeepsItsVisibilityAndOptionImports(t *testing.T) {
	p := mustParse(t, newestKinds)
	wantEqual(t, "the text", p.Text(), newestKinds)
	d := unmarshalSerialized(t, p)
	m := d.MessageType[0]
	wantEqual(t, "the descriptor", fmt.Sprint(d.Edition, d.Options.Features.EnforceNamingStyle, m.Visibility, m.EnumType[0].Visibility),
		"EDITION_2024 STYLE_LEGACY VISIBILITY_EXPORT VISIBILITY_LOCAL")
	load(t, newestKinds)
}

func TestAFieldHasPresenceIfItsImportedEnumHasLostItsEdition(t *testing.T) {
	source := sourceOf(`edition = "2023"; import "e"; option features.field_presence = IMPLICIT; message M { E e = 1; }` +
		"\n== e\n" + `edition = "2023"; enum E { Z = 0; }`)
	compiled := compile(t, source)
	d := unmarshalSerialized(t, mustParse(t, descriptorOf(t, compiled)+"\n== e\n"+descriptorOf(t, compiled.Imports().Get(0))))
	wantEqual(t, "the presence", d.MessageType[0].Field[0].GetOptions().GetFeatures().GetFieldPresence().String(), "EXPLICIT")
}

func TestFeaturesDecideWhichDataIsValid(t *testing.T) {
	for _, c := range []struct{ body, data, want string }{
		{"string a = 1;", "\x0a\x01\xff", "not UTF-8"},
		{"string a = 1 [features.utf8_validation = NONE];", "\x0a\x01\xff", "<nil>"},
		{"map<bool, string> a = 1 [features.utf8_validation = NONE];", "\x0a\x03\x12\x01\xff", "<nil>"},
		{"N a = 1 [features.field_presence = LEGACY_REQUIRED];", "", "lacks the required field"},
	} {
		_, err := mustParse(t, inEdition(c.body)).Decode([]byte(c.data), nil)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got the error %v, want %s", c.body, err, c.want)
		}
	}
}
