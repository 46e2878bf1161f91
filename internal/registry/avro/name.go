package avro

import (
	"fmt"
	"strings"
)

// maxNameBytes limits names, namespaces, aliases and symbols. A namespace is written once but is
// part of many names, so without a limit the lookups would take quadratic time.
const maxNameBytes = 1000

type name struct {
	space, simple string
}

// nameIn parses a type name. A name without a dot belongs to the given namespace.
func nameIn(space, text string) name {
	if dot := strings.LastIndexByte(text, '.'); dot >= 0 {
		return name{text[:dot], text[dot+1:]}
	}
	return name{space, text}
}

// String returns the full name.
func (n name) String() string {
	if n.space == "" {
		return n.simple
	}
	return n.space + "." + n.simple
}

// relativeTo returns the name as it is written inside the given namespace. It is the inverse of
// nameIn.
func (n name) relativeTo(space string) string {
	if n.space == space && kindOf(n.simple) == kindUndefined {
		return n.simple
	}
	return n.String()
}

func (p *parser) checkName(n name) error {
	if n.space == "" && kindOf(n.simple).isPrimitive() {
		return fmt.Errorf("%q is a primitive type; choose another name", n.simple)
	}
	if err := checkLength("namespace", n.space); err != nil {
		return err
	}
	for part := range strings.SplitSeq(n.String(), ".") {
		if err := p.checkIdentifier("name", part); err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) checkIdentifier(what, text string) error {
	if !p.stored && !isIdentifier(text) {
		return fmt.Errorf("the %s %.100q is invalid; use only A-Z, a-z, 0-9 and _, and do not begin with a digit", what, text)
	}
	return checkLength(what, text)
}

func checkLength(what, text string) error {
	if len(text) > maxNameBytes {
		return fmt.Errorf("the %s that begins with %.40q has more than %d bytes", what, text, maxNameBytes)
	}
	return nil
}

func isIdentifier(text string) bool {
	for i, c := range text {
		isLetter := c == '_' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
		if !isLetter && (i == 0 || c < '0' || c > '9') {
			return false
		}
	}
	return text != ""
}
