package protobuf

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/registry/schema"
)

// parsed implements schema.Parsed. It is immutable; methods that return a modified text edit a copy
// of the tree.
type parsed struct {
	text    string
	file    *file
	symbols *symbols
}

// Parse reads the text of a .proto file, or its FileDescriptorProto in base64. It tolerates unknown
// types if the schema is already in the registry (source.Stored).
func Parse(source schema.Source) (schema.Parsed, error) {
	p := &parsed{}
	meter := cmp.Or(source.Meter, new(schema.Meter))
	if err := p.read(source.Text, meter); err != nil {
		return nil, err
	}
	var imports []*file
	for _, imported := range source.Imports {
		f, err := parseFile(imported.Text, meter)
		if err != nil {
			return nil, fmt.Errorf("the reference %s: %w", imported.Name, err)
		}
		f.path = cleanPath(imported.Name)
		imports = append(imports, f)
	}
	l := link(append(imports, p.file), builtinSymbols)
	meter.AddSpent(l.budget)
	err := l.tooLarge
	if err == nil && l.invalid != nil && !source.Stored {
		if text, err := p.edited(splitKeywords); err == nil && text != p.text {
			source.Text = text
			meter.Reset()
			return Parse(source)
		}
	}
	if !source.Stored {
		err = cmp.Or(err, checkUnique(p.file), l.invalid)
	}
	if err != nil {
		return nil, err
	}
	p.symbols = l.symbols
	return p, nil
}

// read parses a schema, and prints it in a fixed layout to p.text, which is the text that gets
// stored. It then parses p.text again to get the syntax tree p.file. This proves that the stored
// text can be parsed, and makes a schema behave the same before and after it is stored.
func (p *parsed) read(text string, meter *schema.Meter) (err error) {
	p.file, err = parseFile(text, meter)
	if err != nil {
		return err
	}
	p.text, err = printFile(p.file)
	if err != nil || p.text == text {
		return err
	}
	meter.Reset()
	p.file, err = parseText(p.text, meter)
	return err
}

// parseFile parses .proto text or a base64 descriptor. It tries text first, because a lone comment
// such as "//ab" is also valid base64.
func parseFile(text string, meter *schema.Meter) (*file, error) {
	f, textErr := parseText(text, meter)
	if textErr == nil {
		return f, nil
	}
	data, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "=\r\n"))
	if err != nil {
		return nil, textErr
	}
	f, err = parseDescriptor(data, meter)
	if err != nil {
		return nil, fmt.Errorf("the schema is neither the text of a .proto file (%v) nor a FileDescriptorProto in base64 (%w)",
			textErr, err)
	}
	return f, nil
}

func (p *parsed) Type() schema.Type { return schema.Protobuf }
func (p *parsed) Text() string      { return p.text }

func (p *parsed) Name() string {
	switch f := p.recordFile(); {
	case len(f.messages) > 0:
		return f.messages[0].String()
	case len(f.enums) > 0:
		return (f.fullName + "." + f.enums[0].name)[1:]
	}
	return ""
}

func (p *parsed) Formatted(format string) (text string, ok bool, err error) {
	switch strings.ToLower(format) {
	case "serialized":
		text, err = p.serialized()
	case "ignore_extensions":
		text, err = p.edited(dropExtensions)
	default:
		return "", false, nil
	}
	return text, true, err
}

// edited applies edit to a copy of the tree, and returns the printed result. The type names in the
// copy are not resolved.
func (p *parsed) edited(edit func(*file) error) (string, error) {
	f, err := parseText(p.text, nil)
	if err != nil {
		return "", err
	}
	if err := edit(f); err != nil {
		return "", err
	}
	text, err := printFile(f)
	if err != nil {
		return "", err
	}
	// The caller may store the text, so verify that it can be parsed again. Merging Protobuf
	// options may have nested them more deeply than the parser allows.
	_, err = parseText(text, new(schema.Meter))
	return text, err
}

// dropExtensions removes extensions, their ranges, and all custom options but Confluent's.
func dropExtensions(f *file) error {
	f.extends = nil
	eachType(f.messages, func(m *message) {
		m.extends = nil
		m.extensions = nil
	})
	isConfluents := func(o option) bool { return strings.HasPrefix(strings.TrimPrefix(o.name, "."), confluentPrefix) }
	f.rewriteOptions(func(_ *scope, all options) options {
		return slices.DeleteFunc(all, func(o option) bool { return o.isCustom && !isConfluents(o) })
	})
	return nil
}
