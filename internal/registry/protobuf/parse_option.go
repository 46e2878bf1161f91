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
	all := p.bracketedOptions()
	p.expect(';')
	return all
}

func (p *parser) bracketedOptions() options {
	var all options
	if p.accept('[') {
		for more := true; more; more = p.accept(',') {
			all = append(all, p.option())
		}
		p.expect(']')
	}
	return all
}

func (p *parser) option() option {
	var o option
	o.name, o.isCustom = p.optionName()
	// The dot in "a.(b)" is read as the end of the word before it.
	part, isCustom := o.name, o.isCustom
	continues := func() bool { return !isCustom && len(part) > 1 && strings.HasSuffix(part, ".") && p.sees('(') }
	if continues() {
		o.name = strings.TrimSuffix(o.name, ".")
	}
	for continues() || p.accept('.') {
		part, isCustom = p.optionName()
		if isCustom {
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
	if p.file.edition != "" {
		if err := (options{o}).checkFeatures(); err != nil {
			p.failf("%w", err)
		}
	}
	return o
}

// optionName reads a name in parentheses, or plain names with the dots between and after them.
func (p *parser) optionName() (name string, isCustom bool) {
	isCustom = p.accept('(')
	name = p.dottedName("the name of an option", false)
	if isCustom {
		p.expect(')')
	}
	return name, isCustom
}

// key reads the key of an entry: a field, or in brackets an extension or the type URL of an Any.
func (p *parser) key() string {
	if !p.accept('[') {
		return p.word("the name of an option")
	}
	var parts []string
	for more := true; more; more = p.accept('/') {
		parts = append(parts, p.dottedName("the name of an option", false))
	}
	p.expect(']')
	return "[" + strings.Join(parts, "/") + "]"
}

func (p *parser) value() value {
	switch {
	case p.sees('{'):
		return p.aggregate('{', '}')
	case p.sees('<'):
		return p.aggregate('<', '>')
	case p.sees('['):
		return p.list()
	case p.seesString():
		return quoted(p.quoted())
	}
	return word(p.constantWord())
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

func (p *parser) aggregate(opening, closing byte) value {
	var entries []entry
	p.between(opening, closing, func() {
		key := p.key()
		if !p.sees('{') && !p.sees('<') && !p.sees('[') {
			p.expect(':')
		}
		entries = append(entries, entry{key, p.value()})
		if !p.accept(',') {
			p.accept(';')
		}
	})
	return aggregate(gather(entries)...)
}
