package protobuf

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"math"
	"slices"
	"strings"
)

// descriptorWriter builds a FileDescriptorProto as Confluent's registry does: the file is named
// "default", labels and names stay as they were written, and the fields of oneofs come first. It
// differs only where Confluent's result is unusable for clients; see [descriptorWriter.typeName]
// and [descriptorWriter.message].
type descriptorWriter struct {
	file        *file
	usedBuiltin []string // the paths of the built-in files whose types the schema uses
}

func (p *parsed) serialized() (string, error) {
	w := descriptorWriter{file: p.file}
	d := w.named("default", "FileOptions", p.file.options)
	if p.file.pkg != "" {
		d.add("package", quoted(p.file.pkg))
	}
	if p.file.syntax != "" {
		d.add("syntax", quoted(p.file.syntax))
	}
	if p.file.isEdition {
		d.add("syntax", quoted("editions"))
		d.add("edition", word("EDITION_"+cmp.Or(p.file.edition, edition2023)))
	}
	w.addScope(&d, "message_type", &p.file.scope)
	d.add("service", list(convert(p.file.services, w.service)))
	w.addDependencies(&d, p.symbols)
	data, err := writeAggregate(googleMessage("FileDescriptorProto"), d)
	return base64.StdEncoding.EncodeToString(data), err
}

// addDependencies adds the file's imports to the descriptor d. It omits imports that cannot be
// resolved, and adds built-in files that the schema uses without importing them.
func (w *descriptorWriter) addDependencies(d *value, known *symbols) {
	paths := distinct(slices.Concat(w.file.imports, w.file.publicImports, w.usedBuiltin), itself)
	paths = slices.DeleteFunc(paths, func(path string) bool { return known.imported(path) == nil })
	public := indexBy(w.file.publicImports, itself)
	for i, path := range paths {
		d.add("dependency", quoted(path))
		if _, isPublic := public[path]; isPublic {
			d.add("public_dependency", integer(i))
		}
	}
}

// named returns a new descriptor with the given name and options.
func (w *descriptorWriter) named(name, optionsType string, all options) value {
	d := aggregate(entry{"name", quoted(name)})
	if described := w.describeOptions(optionsType, all); len(described.entries) > 0 {
		d.add("options", described)
	}
	return d
}

// describeOptions converts options to the descriptor message optionsType, such as FieldOptions. It
// drops options that builtin.txt does not declare in that message. Libraries load features only in
// an edition.
func (w *descriptorWriter) describeOptions(optionsType string, all options) value {
	d := aggregate()
	for _, same := range groupBy(all, func(o option) string { return strings.TrimPrefix(o.name, ".") }) {
		switch s := googleMessage(optionsType).layout().byName[strings.TrimPrefix(same[0].name, ".")]; {
		case s == nil || !s.isStored() || s.name == featuresOption:
		case same[0].isCustom && !strings.HasPrefix(s.name, confluentPrefix):
		case s.isRepeated():
			for _, o := range same {
				d.add(s.name, o.value)
			}
		default:
			d.add(s.name, options(same).merged())
		}
	}
	if set := all.features(); w.file.isEdition && (len(set) > 0 || all.standard(featuresOption).kind == aggregateValue) {
		d.add(featuresOption, aggregate(set...))
	}
	return d
}

func (w *descriptorWriter) addScope(d *value, messagesKey string, s *scope) {
	d.add(messagesKey, list(convert(s.messages, w.message)))
	d.add("enum_type", list(convert(s.enums, w.describeEnum)))
	for _, e := range s.extends {
		for _, f := range e.fields {
			extension := w.field(f)
			extension.add("extendee", w.typeName(&e.extendee))
			d.add("extension", extension)
		}
	}
}

// message returns the descriptor of a message. The generated types for map entries and groups come
// after the declared nested messages, so that the declared messages keep their indexes.
func (w *descriptorWriter) message(m *message) value {
	d := w.named(m.name, "MessageOptions", m.options)
	d.add("visibility", describeVisibility(m.visibility))
	w.addScope(&d, "nested_type", &m.scope)
	oneofIndexes := map[*oneof]int{}
	for _, f := range m.allFields() {
		described := w.field(f)
		o := f.oneof
		if f.label == optional && w.file.syntax == proto3 {
			o = &oneof{name: "_" + f.name}
			described.add("proto3_optional", word("true"))
		}
		if o != nil {
			described.add("oneof_index", integer(w.declareOneof(&d, oneofIndexes, o)))
		}
		d.add("field", described)
		if f.isGroup || f.keyType != "" {
			d.add("nested_type", w.message(f.body()))
		}
	}
	addReserved(&d, m.reserved, exclusiveEnd)
	for _, r := range m.extensions {
		shared := w.describeOptions("ExtensionRangeOptions", r.options)
		for _, s := range r.spans {
			described := describeSpan(s, exclusiveEnd)
			described.add("options", shared)
			d.add("extension_range", described)
		}
	}
	return d
}

// declareOneof adds a oneof to the message descriptor d, unless it was added before, and returns
// its index.
func (w *descriptorWriter) declareOneof(d *value, indexes map[*oneof]int, o *oneof) int {
	index, isDeclared := indexes[o]
	if !isDeclared {
		index = len(indexes)
		indexes[o] = index
		d.add("oneof_decl", aggregate(entry{"name", quoted(o.name)}, entry{"options", w.describeOptions("OneofOptions", o.options)}))
	}
	return index
}

func (w *descriptorWriter) field(f *field) value {
	d := w.named(f.name, "FieldOptions", w.fieldOptions(f))
	d.add("number", integer(f.number))
	d.add("label", w.describeLabel(f))
	d.add("type", describeType(f))
	switch {
	case f.keyType != "":
		d.add("type_name", quoted(f.entry.name))
	case f.typ.file == w.file:
		d.add("type_name", quoted(f.typ.written))
	case !isScalar(f.typ.written):
		d.add("type_name", w.typeName(&f.typ))
	}
	d.add("default_value", w.describeDefault(f))
	d.add("json_name", f.options.standard("json_name"))
	return d
}

// fieldOptions returns the options of a field, with the presence that an edition needs to load.
func (w *descriptorWriter) fieldOptions(f *field) options {
	var presence string
	switch {
	case !w.file.isEdition:
		return f.options
	case f.label == required:
		presence = "LEGACY_REQUIRED"
	case f.label == optional && f.presence == "" && f.typ.enum != nil && !f.typ.enum.isOpen:
		// A field without presence needs an open enum. But an imported edition that came as a
		// descriptor without features is stored as proto2, whose enums are closed.
		presence = "EXPLICIT"
	default:
		return f.options
	}
	return append(slices.Clip(f.options), option{name: featuresOption + ".field_presence", value: word(presence)})
}

func describeVisibility(keyword string) value {
	if keyword == "" {
		return value{}
	}
	return word("VISIBILITY_" + strings.ToUpper(keyword))
}

// typeName returns the fully qualified name of a type. Relative names are avoided, because
// Confluent's JavaScript client resolves them only in fields, and only within the same file.
func (w *descriptorWriter) typeName(t *typeName) value {
	if t.file != nil && t.file.isBuiltin {
		w.usedBuiltin = append(w.usedBuiltin, t.file.path)
	}
	if t.file == nil || t.written == t.fullName[1:] {
		return quoted(t.written)
	}
	return quoted(t.fullName)
}

func (w *descriptorWriter) describeLabel(f *field) value {
	switch {
	case f.isRepeated():
		return word("LABEL_REPEATED")
	case f.label == required && !w.file.isEdition:
		return word("LABEL_REQUIRED")
	case f.label == optional || f.oneof != nil || w.file.isEdition:
		return word("LABEL_OPTIONAL")
	}
	return value{}
}

func describeType(f *field) value {
	switch {
	case f.isGroup:
		return word("TYPE_GROUP")
	case f.body() != nil:
		return word("TYPE_MESSAGE")
	case f.typ.enum != nil:
		return word("TYPE_ENUM")
	case isScalar(f.typ.written):
		return word("TYPE_" + strings.ToUpper(f.typ.written))
	}
	return value{}
}

// describeDefault returns a field's default in the form that descriptor.proto requires: integers in
// decimal, and bytes with escapes.
func (w *descriptorWriter) describeDefault(f *field) value {
	v := f.options.standard("default")
	switch s := f.typ.scalar(); {
	case v.isPresent() && f.typ.written == "bytes":
		var escaped []byte
		for _, c := range w.file.dialect.bytesOf(v.text) {
			if c < ' ' || c > '~' || c == '\\' || c == '"' {
				escaped = fmt.Appendf(escaped, `\%03o`, c)
			} else {
				escaped = append(escaped, c)
			}
		}
		return quoted(string(escaped))
	case isNumber(v.text) && f.isPackable() && !s.isFloat():
		return quoted(normalizeNumber(v.text))
	}
	return v
}

func describeSpan(s span, pastLast int) value {
	if s.first > s.last && s.last == maxFieldNumber {
		s.last = math.MaxInt32 - pastLast // "max" is higher for constants than for fields
	}
	return aggregate(entry{"start", integer(s.first)}, entry{"end", integer(s.last + pastLast)})
}

func addReserved(d *value, all []*ranges, pastLast int) {
	for _, r := range all {
		for _, s := range r.spans {
			if s.isName {
				d.add("reserved_name", quoted(s.name))
			} else {
				d.add("reserved_range", describeSpan(s, pastLast))
			}
		}
	}
}

func (w *descriptorWriter) describeEnum(e *enum) value {
	d := w.named(e.name, "EnumOptions", e.options)
	d.add("visibility", describeVisibility(e.visibility))
	constants := slices.Clone(e.constants)
	if len(constants) > 0 {
		// Libraries refuse an open enum that does not begin with 0.
		first := slices.Index(constants, e.first())
		constants = slices.Insert(slices.Delete(constants, first, first+1), 0, e.first())
	}
	for _, c := range constants {
		described := w.named(c.name, "EnumValueOptions", c.options)
		described.add("number", integer(c.number))
		d.add("value", described)
	}
	addReserved(&d, e.reserved, inclusiveEnd)
	return d
}

func (w *descriptorWriter) service(s *service) value {
	d := w.named(s.name, "ServiceOptions", s.options)
	for _, m := range s.methods {
		described := w.named(m.name, "MethodOptions", m.options)
		described.add("input_type", w.typeName(&m.request.typ))
		described.add("output_type", w.typeName(&m.response.typ))
		described.add("client_streaming", word(fmt.Sprint(m.request.isStream)))
		described.add("server_streaming", word(fmt.Sprint(m.response.isStream)))
		d.add("method", described)
	}
	return d
}
