package protobuf

import (
	"slices"
	"strings"
)

func (p *parser) typeName() typeName { return typeName{written: p.dottedName("a type", true)} }

func (p *parser) labelledField() *field {
	label := p.label()
	switch {
	case label == required && p.file.syntax == proto3:
		p.failf("proto3 has no required fields")
	case p.file.edition != "" && (label == required || label == optional):
		p.failf("editions have no label %s; remove it, and set features.field_presence if necessary", label)
	case label == "" && p.peekWord() != "map" && p.file.syntax != proto3 && p.file.edition == "":
		p.failExpecting(`optional, required or repeated (a field needs a label unless the text begins with syntax = "proto3")`)
	}
	return p.field(label)
}

// label reads the label of a field, if it has one. For "repeated.a.B" in proto3, see
// [splitKeywords].
func (p *parser) label() string {
	for _, label := range []string{optional, repeated, required} {
		if p.acceptWord(label) || p.file.syntax != proto3 && p.acceptKeyword(label) {
			p.count(1)
			return label
		}
	}
	return ""
}

func (p *parser) field(label string) *field {
	f := &field{label: label}
	switch {
	case p.acceptWord("group"):
		p.group(f)
		return f
	case p.seesWordBefore('<') && p.acceptWord("map"):
		p.mapTypes(f)
	default:
		f.typ = p.typeName()
	}
	f.name = p.identifier("the name of the field")
	p.expect('=')
	f.number = p.integer()
	f.options = p.trailingOptions()
	p.moveToEnd(f, "default", f.typ.written == "string" || f.typ.written == "bytes" && p.dialect == asProtoc)
	p.moveToEnd(f, "json_name", true)
	return f
}

func (p *parser) mapTypes(f *field) {
	if f.label != "" {
		p.failf("a map cannot be %s", f.label)
	}
	// The linker generates an entry message for each map. Count it toward the schema's size limit.
	const partsOfEntry = 4
	p.count(partsOfEntry)
	p.expect('<')
	f.keyType = p.word("the type of the keys")
	if !isMapKey(f.keyType) {
		p.failf("the keys of a map must be integers, booleans or strings, not %.40s", f.keyType)
	}
	p.expect(',')
	f.typ = p.typeName()
	p.expect('>')
}

func (p *parser) group(f *field) {
	if p.file.edition != "" {
		p.failf("editions have no groups; use a message with features.message_encoding = DELIMITED")
	}
	body := &message{name: p.word("the name of the group"), file: p.file, isGroup: true}
	f.isGroup = true
	f.name = strings.ToLower(body.name)
	f.typ = typeName{written: body.name, definition: definition{message: body}}
	p.expect('=')
	f.number = p.integer()
	f.options = p.bracketedOptions()
	p.body(body)
}

// moveToEnd moves the named option, "default" or "json_name", to the end of a field's options. It
// also quotes the value as Confluent's registry does when it stores a schema: strings get quotes,
// and other types, including bytes, do not. As an exception, a value keeps its quotes if it could
// not be parsed without them.
func (p *parser) moveToEnd(f *field, name string, isString bool) {
	// Confluent's registry takes a custom option of the same name for the standard one.
	v := f.options.get(name)
	includesCustom := p.dialect == asConfluent && v.isScalar()
	if !includesCustom {
		v = f.options.standard(name)
	}
	switch {
	case !v.isPresent():
		return
	case !v.isScalar():
		p.failf("the %s of the field %.100s must be a single value", name, f.name)
	case isString || v.text == "" || leadingWord(v.text) != v.text:
		v.kind = stringValue
	default:
		v.kind = wordValue
	}
	f.options = slices.DeleteFunc(f.options, func(o option) bool { return o.isNamed(name) && (includesCustom || !o.isCustom) })
	f.options = append(f.options, option{name: name, value: v})
}

func (p *parser) reserved() *ranges {
	r := &ranges{}
	for more := true; more; more = p.accept(',') {
		switch {
		case p.file.edition == "" && p.seesString():
			r.spans = append(r.spans, span{name: p.quoted(), isName: true})
		case p.file.edition != "" && !isNumber(p.peekWord()):
			r.spans = append(r.spans, span{name: p.word("a number, or a name without quotes"), isName: true})
		default:
			r.spans = append(r.spans, p.numbers())
		}
	}
	p.expect(';')
	return r
}

func (p *parser) extensions() *ranges {
	r := &ranges{}
	for more := true; more; more = p.accept(',') {
		r.spans = append(r.spans, p.numbers())
	}
	r.options = p.trailingOptions()
	return r
}

func (p *parser) numbers() span {
	first := p.integer()
	switch {
	case !p.acceptKeyword("to"):
		return span{first: first, last: first}
	case p.acceptWord("max"):
		return span{first: first, last: maxFieldNumber, isRange: true}
	}
	return span{first: first, last: p.integer(), isRange: true}
}
