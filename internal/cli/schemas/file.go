package schemas

import (
	"fmt"
	"io"
	"strings"

	"gregor/internal/cli/input"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

// fileOptions are the options that specify a schema file, its type and its references.
type fileOptions struct {
	file, kind, reference, normalize *tool.Flag
}

func newFileOptions(f *tool.Flags) fileOptions {
	return fileOptions{
		file: f.String("file", "file", "The schema. - is standard input.").Required(),
		kind: f.String("type", "type", "avro, protobuf or json. Without this option the file must end in .avsc, .proto or .json."),
		reference: f.String("reference", "name=subject[:version]",
			"A schema that this one refers to. The name is the one that this schema uses: an Avro full name, the path of an "+
				"import, or a $ref. The subject and the version say where it is registered; the default is the latest version. "+
				"May be repeated.").Repeatable(),
		normalize: f.Switch("normalize",
			"Have the registry normalize the schema first, so that the same schema in another spelling gets the same id."),
	}
}

func (o fileOptions) read(stdin io.Reader) (s registry.Schema, err error) {
	s.Text, err = readText(o.file.Value(), stdin)
	if err != nil {
		return s, err
	}
	// Reject an empty file. Given an empty schema, a registry would use the subject's latest
	// version instead, and report success.
	if strings.TrimSpace(s.Text) == "" {
		return s, fmt.Errorf("--file %s is empty", o.file.Value())
	}
	s.Type, err = input.SchemaType(o.kind.Value(), o.file.Value(), s.Text)
	if err != nil {
		return s, fmt.Errorf("%w; give --type avro, protobuf or json", err)
	}
	for _, text := range o.reference.Values() {
		ref, err := parseReference(text)
		if err != nil {
			return s, err
		}
		s.References = append(s.References, ref)
	}
	return s, nil
}

func readText(path string, stdin io.Reader) (string, error) {
	if path != "-" {
		return input.ReadText(path)
	}
	data, err := io.ReadAll(stdin)
	if err != nil {
		return "", err
	}
	return input.DecodeText(data)
}

// parseReference parses NAME=SUBJECT[:VERSION]. The text after the last colon is a version only if
// it parses as one, because subjects with a context contain colons too.
func parseReference(text string) (registry.Reference, error) {
	name, subject, _ := strings.Cut(text, "=")
	if name == "" || subject == "" {
		return registry.Reference{}, tool.Usagef("--reference %s must be NAME=SUBJECT or NAME=SUBJECT:VERSION", text)
	}
	colon := strings.LastIndex(subject, ":")
	if version, err := registry.ParseVersion(subject[colon+1:]); err == nil && colon > 0 {
		return registry.Reference{Name: name, Subject: subject[:colon], Version: version}, nil
	}
	return registry.Reference{Name: name, Subject: subject, Version: registry.Latest}, nil
}
