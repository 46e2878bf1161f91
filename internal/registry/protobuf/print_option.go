package protobuf

func (p *printer) optionStatement(o option) {
	p.write("option ")
	p.option(o)
	p.endLine(";")
}

// trailingOptions prints the options of a statement in brackets, if there are any, and the
// semicolon.
func (p *printer) trailingOptions(all options) {
	p.bracketedOptions(all)
	p.endLine(";")
}

func (p *printer) bracketedOptions(all options) {
	if len(all) > 0 {
		p.write(" ")
		p.brackets(each(all, p.option))
	}
}

func (p *printer) option(o option) {
	if o.isCustom {
		p.write("(", o.name, ")")
	} else {
		p.write(o.name)
	}
	for _, part := range o.path {
		p.write(".", part)
	}
	p.write(" = ")
	if o.value.kind == listValue {
		p.brackets(each(o.value.items, p.value))
	} else {
		p.value(o.value)
	}
}

func (p *printer) value(v value) {
	switch v.kind {
	case stringValue:
		p.write(p.dialect.quote(v.text))
	case listValue:
		p.onePerLine("[", each(v.items, p.value), "]")
	case aggregateValue:
		p.onePerLine("{", each(v.entries, p.entry), "}")
	default:
		p.write(v.text)
	}
}

func (p *printer) entry(e entry) {
	p.write(e.key, ": ")
	p.value(e.value)
}

// brackets prints items in square brackets: a single item inline, and otherwise one item per line.
func (p *printer) brackets(items statements) {
	if items.count != 1 {
		p.onePerLine("[", items, "]")
		return
	}
	p.write("[")
	items.print(0)
	p.write("]")
}

func (p *printer) onePerLine(opening string, items statements, closing string) {
	p.endLine(opening)
	p.level++
	for i := range items.count {
		items.print(i)
		if i < items.count-1 {
			p.write(",")
		}
		p.endLine()
	}
	p.level--
	p.write(closing)
}
