package jsontree

import (
	"cmp"
	"fmt"
	"strings"
	"unicode/utf8"

	"gregor/internal/registry/schema"
)

// Syntax selects the extensions of RFC 8259 that Parse accepts.
type Syntax struct {
	Comments  bool // allow Java's line and block comments
	NonFinite bool // accept NaN, Infinity and -Infinity as numbers
	Trailing  bool // ignore any text after the first value
}

// Parse parses one JSON value in linear time. A duplicate key keeps the position of its first
// occurrence and the value of its last. An unpaired surrogate becomes U+FFFD. Errors include the
// line and column. The tree shares memory with text.
func Parse(text string, syntax Syntax) (*Value, error) { return ParseMetered(text, syntax, nil) }

// ParseMetered is like Parse, but counts each value on meter, and fails when the meter's limit is
// exceeded.
func ParseMetered(text string, syntax Syntax, meter *schema.Meter) (*Value, error) {
	p := parser{text: text, syntax: syntax, meter: meter}
	v, err := p.value(0)
	if err := cmp.Or(err, meter.Err()); err != nil {
		return nil, err
	}
	p.skipSpace()
	if p.at < len(text) && !syntax.Trailing {
		return nil, p.expected("the end of the text")
	}
	return v, nil
}

type parser struct {
	text          string
	at            int
	syntax        Syntax
	meter         *schema.Meter
	longExponents int
}

// value parses the next value. depth is the number of enclosing objects and arrays.
func (p *parser) value(depth int) (*Value, error) {
	p.skipSpace()
	switch {
	case !p.meter.Add(1):
		return nil, p.meter.Err()
	case p.take(`"`):
		s, err := p.restOfString()
		return NewString(s), err
	case p.take("{"):
		return p.container(Object, "}", depth+1)
	case p.take("["):
		return p.container(Array, "]", depth+1)
	case p.take("null"):
		return &Value{Kind: Null}, nil
	case p.take("true"):
		return &Value{Kind: Bool, Bool: true}, nil
	case p.take("false"):
		return &Value{Kind: Bool}, nil
	}
	return p.number()
}

func (p *parser) container(kind Kind, end string, depth int) (*Value, error) {
	if depth > schema.MaxDepth {
		return nil, p.errorf("objects and arrays are nested more than %d deep", schema.MaxDepth)
	}
	v := &Value{Kind: kind}
	if p.takeToken(end) {
		return v, nil
	}
	for {
		if err := p.element(v, depth); err != nil {
			return nil, err
		}
		if p.takeToken(end) {
			return v, nil
		}
		if !p.take(",") {
			return nil, p.expected("',' or '" + end + "'")
		}
	}
}

func (p *parser) element(container *Value, depth int) error {
	if container.Kind == Array {
		item, err := p.value(depth)
		container.Items = append(container.Items, item)
		return err
	}
	if !p.takeToken(`"`) {
		return p.expected("a key in double quotes")
	}
	key, err := p.restOfString()
	if err != nil {
		return err
	}
	if !p.takeToken(":") {
		return p.expected("':'")
	}
	value, err := p.value(depth)
	container.Set(key, value)
	return err
}

func (p *parser) take(s string) bool {
	if !strings.HasPrefix(p.text[p.at:], s) {
		return false
	}
	p.at += len(s)
	return true
}

func (p *parser) takeToken(s string) bool {
	p.skipSpace()
	return p.take(s)
}

func (p *parser) skipSpace() {
	for p.at < len(p.text) {
		switch p.text[p.at] {
		case ' ', '\t', '\n', '\r':
			p.at++
		case '/':
			if !p.syntax.Comments || !p.takeComment() {
				return
			}
		default:
			return
		}
	}
}

func (p *parser) takeComment() bool {
	if p.take("//") {
		for p.at < len(p.text) && p.text[p.at] != '\n' && p.text[p.at] != '\r' {
			p.at++
		}
		return true
	}
	comment, opened := strings.CutPrefix(p.text[p.at:], "/*")
	_, rest, closed := strings.Cut(comment, "*/")
	if !opened || !closed {
		return false
	}
	p.at = len(p.text) - len(rest)
	return true
}

func (p *parser) expected(what string) error {
	if p.at == len(p.text) {
		return p.errorf("expected %s, but the text ends", what)
	}
	found, _ := utf8.DecodeRuneInString(p.text[p.at:])
	return p.errorf("expected %s, but found %q", what, found)
}

func (p *parser) errorf(format string, args ...any) error {
	before := p.text[:p.at]
	line := 1 + strings.Count(before, "\n")
	column := 1 + utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:])
	return fmt.Errorf("invalid JSON at line %d, column %d: %s", line, column, fmt.Sprintf(format, args...))
}
