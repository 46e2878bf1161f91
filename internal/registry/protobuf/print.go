package protobuf

import (
	"fmt"
	"strconv"
	"strings"

	"gregor/internal/registry/schema"
)

// printer prints a file exactly as Confluent's registry stores it. The guid of a schema is the MD5
// hash of this text, so every blank line must match, even the indentation of a blank line in a
// nested message.
type printer struct {
	out      strings.Builder
	dialect  dialect
	level    int
	isInLine bool
}

// printFile formats f as the text that the registry stores. Indentation and fully qualified names
// can make that text much longer than the input, so printFile fails if it grows too large.
func printFile(f *file) (string, error) {
	p := printer{dialect: f.dialect}
	p.file(f)
	if p.isFull() {
		return "", fmt.Errorf("%w: as the registry prints it, it has more than %d bytes", schema.ErrTooLarge, schema.MaxBytes)
	}
	return p.out.String(), nil
}

func (p *printer) isFull() bool { return p.out.Len() > schema.MaxTotalBytes }

func (p *printer) write(parts ...string) {
	if p.isFull() {
		return
	}
	if !p.isInLine {
		p.out.WriteString(strings.Repeat(" ", 2*p.level))
		p.isInLine = true
	}
	for _, part := range parts {
		p.out.WriteString(part)
	}
}

func (p *printer) endLine(parts ...string) {
	p.write(parts...)
	p.write("\n")
	p.isInLine = false
}

// paragraph prints a line break followed by the statements, or nothing if there are no statements.
// Directly after an opening brace, the line break just ends that line. Anywhere else, it produces a
// blank line.
func (p *printer) paragraph(indent int, parts ...statements) {
	isFirst := true
	for _, part := range parts {
		for i := 0; i < part.count && !p.isFull(); i++ {
			if isFirst {
				p.endLine()
				isFirst = false
			}
			p.level += indent
			part.print(i)
			p.level -= indent
		}
	}
}

// statements is a list of items of one kind, with a function that prints the item at an index.
type statements struct {
	count int
	print func(i int)
}

func each[T any](items []T, print func(T)) statements {
	return statements{len(items), func(i int) { print(items[i]) }}
}

func (p *printer) file(f *file) {
	if f.syntax != "" {
		p.endLine("syntax = ", p.dialect.quote(f.syntax), ";")
	}
	if f.edition != "" {
		p.endLine("edition = ", p.dialect.quote(f.edition), ";")
	}
	if f.pkg != "" {
		p.endLine("package ", f.pkg, ";")
	}
	p.paragraph(0, p.imports("", f.imports), p.imports("public ", f.publicImports), p.imports("option ", f.optionImports))
	p.paragraph(0, each(f.options, p.optionStatement))
	p.paragraph(0, each(f.messages, p.message), each(f.enums, p.enum))
	p.paragraph(0, each(f.extends, p.extend))
	p.paragraph(0, each(f.services, p.service))
}

func (p *printer) imports(kind string, paths []string) statements {
	return each(paths, func(path string) { p.endLine("import ", kind, p.dialect.quote(path), ";") })
}

// modifier prints a label or a visibility, if there is one.
func (p *printer) modifier(keyword string) {
	if keyword != "" {
		p.write(keyword, " ")
	}
}

func (p *printer) message(m *message) {
	p.modifier(m.visibility)
	p.write("message ", m.name)
	p.body(m)
}

func (p *printer) body(m *message) {
	p.write(" {")
	p.paragraph(1, p.ranges("reserved", m.reserved))
	p.paragraph(1, each(m.options, p.optionStatement))
	p.paragraph(1, each(m.fields, p.field))
	p.paragraph(1, each(m.oneofs, p.oneof))
	p.paragraph(1, each(m.groups, p.field))
	p.paragraph(1, p.ranges("extensions", m.extensions))
	p.paragraph(1, each(m.extends, p.extend))
	p.paragraph(1, each(m.messages, p.message), each(m.enums, p.enum))
	p.endLine("}")
}

func (p *printer) field(f *field) {
	p.modifier(f.label)
	if f.isGroup {
		p.write("group ", f.typ.message.name, " = ", strconv.Itoa(f.number))
		p.bracketedOptions(f.options)
		p.body(f.typ.message)
		return
	}
	p.write(f.typeText(), " ", f.name, " = ", strconv.Itoa(f.number))
	p.trailingOptions(f.options)
}

func (p *printer) oneof(o *oneof) {
	p.write("oneof ", o.name, " {")
	p.paragraph(1, each(o.options, p.optionStatement))
	p.paragraph(1, each(o.fields, p.field))
	p.paragraph(1, each(o.groups, p.field))
	p.endLine("}")
}

func (p *printer) extend(e *extend) {
	p.write("extend ", e.extendee.written, " {")
	p.paragraph(1, each(e.fields, p.field))
	p.endLine("}")
}

func (p *printer) enum(e *enum) {
	p.modifier(e.visibility)
	p.write("enum ", e.name, " {")
	p.paragraph(1, p.ranges("reserved", e.reserved), each(e.options, p.optionStatement), each(e.constants, p.constant))
	p.endLine("}")
}

func (p *printer) constant(c *constant) {
	p.write(c.name, " = ", strconv.Itoa(c.number))
	p.trailingOptions(c.options)
}

func (p *printer) ranges(keyword string, all []*ranges) statements {
	return each(all, func(r *ranges) {
		p.write(keyword, " ", p.span(r.spans[0]))
		for _, s := range r.spans[1:] {
			p.write(", ", p.span(s))
		}
		p.trailingOptions(r.options)
	})
}

func (p *printer) span(s span) string {
	switch {
	case s.isName && p.dialect == asProtoc:
		return s.name
	case s.isName:
		return p.dialect.quote(s.name)
	case !s.isRange:
		return strconv.Itoa(s.first)
	case s.last == maxFieldNumber || s.last > maxFieldNumber && p.dialect == asConfluent:
		return fmt.Sprintf("%d to max", s.first)
	}
	return fmt.Sprintf("%d to %d", s.first, s.last)
}

func (p *printer) service(s *service) {
	p.write("service ", s.name, " {")
	p.paragraph(1, each(s.options, p.optionStatement))
	p.paragraph(1, each(s.methods, p.method))
	p.endLine("}")
}

func (p *printer) method(m *method) {
	p.write("rpc ", m.name, " (", m.request.String(), ") returns (", m.response.String(), ")")
	if len(m.options) > 0 {
		p.write(" {")
		p.paragraph(1, each(m.options, p.optionStatement))
		p.write("}")
	}
	p.endLine(";")
}

func (p parameter) String() string {
	if p.isStream {
		return "stream " + p.typ.written
	}
	return p.typ.written
}
