package protobuf

import (
	"slices"
	"strings"

	"gregor/internal/registry/schema"
)

// parser parses a .proto file, and checks little more than the grammar. Like Confluent's registry,
// it leaves the validation of field numbers and names to the clients' compilers.
type parser struct {
	scanner
	file *file
}

func parseText(text string, meter *schema.Meter) (*file, error) {
	p := parser{scanner: scanner{text: strings.TrimPrefix(text, "\uFEFF"), meter: meter}, file: &file{}}
	if p.acceptWord("syntax") {
		p.syntax()
	} else if p.acceptWord("edition") {
		p.edition()
	}
	for !p.atEnd() {
		p.topLevel()
	}
	p.file.resolveFeatures()
	return p.file, p.err
}

func (p *parser) syntax() {
	p.expect('=')
	p.file.syntax = p.quoted()
	if p.file.syntax != proto2 && p.file.syntax != proto3 {
		p.failf(`the syntax must be "proto2" or "proto3", not %.20q`, p.file.syntax)
	}
	p.expect(';')
}

func (p *parser) edition() {
	p.dialect = asProtoc
	p.file.dialect = asProtoc
	p.expect('=')
	p.file.edition = p.quoted()
	if p.file.edition != edition2023 && p.file.edition != edition2024 {
		p.failf(`the edition must be "2023" or "2024", not %.20q`, p.file.edition)
	}
	p.expect(';')
}

func (p *parser) topLevel() {
	switch {
	case p.accept(';'), p.acceptDeclaration(&p.file.scope):
	case p.acceptWord("package"):
		p.file.pkg = p.dottedName("the name of the package", false)
		p.expect(';')
	case p.acceptWord("import"):
		p.importStatement()
	case p.acceptWord("service"):
		p.file.services = append(p.file.services, p.service())
	case p.peekWord() == "syntax" || p.peekWord() == "edition":
		p.failf("the %s must be the first statement", p.peekWord())
	default:
		p.failExpecting("package, import, option, message, enum, extend or service")
	}
}

func (p *parser) importStatement() {
	switch {
	case p.acceptWord("weak"):
		// Confluent's registry drops weak imports from the stored text.
		path := p.importPath()
		if p.dialect == asProtoc {
			p.file.imports = append(p.file.imports, path)
		}
	case p.file.edition == edition2024 && p.acceptWord("option"):
		p.file.optionImports = append(p.file.optionImports, p.importPath())
	case p.acceptWord("public"):
		p.file.publicImports = append(p.file.publicImports, p.importPath())
	default:
		p.file.imports = append(p.file.imports, p.importPath())
	}
	p.expect(';')
}

func (p *parser) importPath() string {
	if !p.seesString() {
		return cleanPath(p.word("a path in quotes"))
	}
	return cleanPath(p.quoted())
}

// cleanPath removes empty and "." segments from an import path: "./a//b.proto" becomes "a/b.proto".
func cleanPath(path string) string {
	steps := strings.FieldsFunc(path, func(r rune) bool { return r == '/' || r == '\\' })
	steps = slices.DeleteFunc(steps, func(step string) bool { return step == "." })
	if strings.HasPrefix(path, "/") {
		return "/" + strings.Join(steps, "/")
	}
	return strings.Join(steps, "/")
}

// acceptDeclaration parses a declaration that is allowed both in a file and in a message, and
// reports whether it found one.
func (p *parser) acceptDeclaration(s *scope) bool {
	visibility := p.visibility()
	switch {
	case p.acceptWord("message"):
		s.messages = append(s.messages, p.message(visibility))
	case p.acceptWord("enum"):
		s.enums = append(s.enums, p.enum(visibility))
	case p.acceptExtend():
		s.extends = append(s.extends, p.extend())
	default:
		return p.acceptOption(&s.options)
	}
	return true
}

// visibility reads "export" or "local" before a message or an enum, and otherwise returns "".
func (p *parser) visibility() string {
	isModifier := func() bool {
		return (p.acceptWord("export") || p.acceptWord("local")) && (p.acceptWord("message") || p.acceptWord("enum")) && !p.sees('=')
	}
	if p.file.edition != edition2024 || !p.lookAhead(isModifier) {
		return ""
	}
	return p.word("export or local")
}

// acceptExtend accepts the keyword "extend", but not a field whose type is in a package "extend".
func (p *parser) acceptExtend() bool {
	isField := func() bool { return p.skipWord() && p.seesWordBefore('=') }
	return p.acceptWord("extend") || strings.HasPrefix(p.peekWord(), "extend.") && !p.lookAhead(isField) && p.acceptKeyword("extend")
}

// block parses a block in braces, and calls statement for each non-empty statement.
func (p *parser) block(statement func()) {
	p.between('{', '}', func() {
		if !p.accept(';') {
			statement()
		}
	})
}

func (p *parser) message(visibility string) *message {
	m := &message{name: p.word("the name of the message"), visibility: visibility, file: p.file}
	p.body(m)
	m.isMapEntry = m.options.get("map_entry").isTrue() && hasFieldsOfMapEntry(m)
	return m
}

// body parses the statements of a message or a group.
func (p *parser) body(m *message) {
	p.block(func() {
		switch {
		case p.acceptDeclaration(&m.scope):
		case p.acceptWord("reserved"):
			m.reserved = append(m.reserved, p.reserved())
		case p.acceptWord("extensions"):
			m.extensions = append(m.extensions, p.extensions())
		case p.acceptWord("oneof"):
			m.oneofs = append(m.oneofs, p.oneof())
		default:
			m.add(p.labelledField())
		}
	})
}

func hasFieldsOfMapEntry(m *message) bool {
	if len(m.fields) != 2 || len(m.allFields()) != 2 {
		return false
	}
	key, value := m.fields[0], m.fields[1]
	return key.number == 1 && value.number == 2 && isMapKey(key.typ.written) && !key.isRepeated() && !value.isRepeated()
}

func (p *parser) oneof() *oneof {
	o := &oneof{name: p.word("the name of the oneof")}
	p.block(func() {
		if !p.acceptOption(&o.options) {
			f := p.field("")
			f.oneof = o
			o.add(f)
		}
	})
	return o
}

func (p *parser) extend() *extend {
	e := &extend{extendee: p.typeName()}
	p.block(func() {
		// Groups inside an extend block are dropped from the stored text.
		if f := p.labelledField(); !f.isGroup {
			e.fields = append(e.fields, f)
		}
	})
	return e
}

func (p *parser) enum(visibility string) *enum {
	e := &enum{name: p.word("the name of the enum"), visibility: visibility}
	p.block(func() {
		switch {
		case p.acceptOption(&e.options):
		case p.acceptWord("reserved"):
			e.reserved = append(e.reserved, p.reserved())
		default:
			e.constants = append(e.constants, p.constant())
		}
	})
	return e
}

func (p *parser) constant() *constant {
	c := &constant{name: p.identifier("the name of a constant")}
	p.expect('=')
	c.number = p.integer()
	c.options = p.trailingOptions()
	return c
}

func (p *parser) service() *service {
	s := &service{name: p.word("the name of the service")}
	p.block(func() {
		switch {
		case p.acceptOption(&s.options):
		case p.acceptWord("rpc"):
			s.methods = append(s.methods, p.method())
		default:
			p.failExpecting("rpc or option")
		}
	})
	return s
}

func (p *parser) method() *method {
	m := &method{name: p.word("the name of the method")}
	m.request = p.parameter()
	if !p.acceptWord("returns") {
		p.failExpecting("returns")
	}
	m.response = p.parameter()
	if p.accept(';') {
		return m
	}
	p.block(func() {
		if !p.acceptOption(&m.options) {
			p.failExpecting("option")
		}
	})
	return m
}

func (p *parser) parameter() parameter {
	p.expect('(')
	isStream := p.acceptWord("stream")
	typ := p.typeName()
	p.expect(')')
	return parameter{typ: typ, isStream: isStream}
}
