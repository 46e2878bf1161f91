package protobuf

import (
	"slices"
	"strings"
)

func (p *parser) typeName() typeName { return typeName{written: p.word("a type")} }

func (p *parser) labelledField() *field {
	switch first := p.peekWord(); {
	case first == required && p.file.syntax == proto3:
		p.failf("proto3 has no required fields")
	case first == required || first == optional || first == repeated:
		return p.field(p.word("a label"))
	case first != "map" && p.file.syntax != proto3:
		p.failExpecting(`optional, required or repeated (a field needs a label unless the text begins with syntax = "proto3")`)
	}
	return p.field("")
}

func (p *parser) field(label string) *field {
	f := &field{label: label}
	switch {
	case p.acceptWord("group"):
		p.group(f)
		return f
	case p.acceptWord("map"):
		p.mapTypes(f)
	default:
		f.typ = p.typeName()
	}
	f.name = p.identifier("the name of the field")
	p.expect('=')
	f.number = p.integer()
	f.options = p.trailingOptions()
	p.moveToEnd(f, "default", f.typ.written == "string")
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
	body := &message{name: p.word("the name of the group"), file: p.file}
	f.isGroup = true
	f.name = strings.ToLower(body.name)
	f.typ = typeName{written: body.name, definition: definition{message: body}}
	p.expect('=')
	f.number = p.integer()
	p.block(func() { body.add(p.labelledField()) })
}

// moveToEnd moves the named option, "default" or "json_name", to the end of a field's options. It
// also quotes the value as Confluent's registry does when it stores a schema: strings get quotes,
// and other types, including bytes, do not. As an exception, a value keeps its quotes if it could
// not be parsed without them.
func (p *parser) moveToEnd(f *field, name string, isString bool) {
	v := f.options.get(name)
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
	f.options = slices.DeleteFunc(f.options, func(o option) bool { return o.isNamed(name) })
	f.options = append(f.options, option{name: name, value: v})
}

func (p *parser) reserved() *ranges {
	r := &ranges{}
	for more := true; more; more = p.accept(',') {
		if p.seesString() {
			r.spans = append(r.spans, span{name: p.quoted(), isName: true})
		} else {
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
	case !p.acceptWord("to"):
		return span{first: first, last: first}
	case p.acceptWord("max"):
		return span{first: first, last: maxFieldNumber, isRange: true}
	}
	return span{first: first, last: p.integer(), isRange: true}
}
