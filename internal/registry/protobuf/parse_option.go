package protobuf

import "strings"

// acceptOption parses an option statement if one follows, and reports whether it did.
func (p *parser) acceptOption(all *options) bool {
	if !p.acceptWord("option") {
		return false
	}
	*all = append(*all, p.option())
	p.expect(';')
	return true
}

// trailingOptions reads the end of a statement: its options in brackets, if it has any, and the
// semicolon.
func (p *parser) trailingOptions() options {
	var all options
	if p.accept('[') {
		for more := true; more; more = p.accept(',') {
			all = append(all, p.option())
		}
		p.expect(']')
	}
	p.expect(';')
	return all
}

func (p *parser) option() option {
	var o option
	o.name, o.isCustom = p.optionName('(', ')')
	for o.isCustom && p.accept('.') {
		if part, isCustom := p.optionName('(', ')'); isCustom {
			o.path = append(o.path, "("+part+")")
		} else {
			o.path = append(o.path, strings.FieldsFunc(part, func(r rune) bool { return r == '.' })...)
		}
	}
	p.expect('=')
	// Each part of a dotted option name counts toward the depth limit, because "(a).b = 1" is later
	// rewritten as "(a) = {b: 1}".
	p.descend(len(o.path))
	o.value = p.value()
	p.depth -= len(o.path)
	return o
}

func (p *parser) optionName(opening, closing byte) (name string, isEnclosed bool) {
	isEnclosed = p.accept(opening)
	name = p.word("the name of an option")
	if isEnclosed {
		p.expect(closing)
	}
	return name, isEnclosed
}

func (p *parser) value() value {
	switch {
	case p.sees('{'):
		return p.aggregate()
	case p.sees('['):
		return p.list()
	case p.seesString():
		return quoted(p.quoted())
	}
	return word(p.word("a value"))
}

func (p *parser) list() value {
	var items []value
	p.between('[', ']', func() {
		items = append(items, p.value())
		if !p.sees(']') {
			p.expect(',')
		}
	})
	return list(items)
}

func (p *parser) aggregate() value {
	var entries []entry
	p.between('{', '}', func() {
		key, isExtension := p.optionName('[', ']')
		if isExtension {
			key = "[" + key + "]"
		}
		if !p.sees('{') {
			p.expect(':')
		}
		entries = append(entries, entry{key, p.value()})
		if !p.accept(',') {
			p.accept(';')
		}
	})
	return aggregate(gather(entries)...)
}
