package kerberos

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A profile is a file in the format of krb5.conf:
//
//	includedir /etc/krb5.conf.d
//	[realms]
//	    EXAMPLE.COM = {
//	        kdc = kdc1.example.com
//	    }
//
// MIT Kerberos and Java differ in details of the syntax. This parser accepts every file that either
// of them accepts, with the same meaning.

// maxNesting limits the depth of nested braces.
const maxNesting = 32

// section is a whole profile, a [section], or a block in braces. Sections with the same name are
// merged, even across files.
type section struct {
	values      map[string][]string // all values of each name, in file order
	sections    map[string]*section
	finalValues map[string]bool // names marked with *, whose later values are ignored
	final       bool            // marked with *, so later sections with this name are ignored
}

func newSection() *section {
	return &section{values: map[string][]string{}, sections: map[string]*section{}, finalValues: map[string]bool{}}
}

// sub returns the named subsection, or an empty section if there is none.
func (s *section) sub(name string) *section {
	if found := s.sections[name]; found != nil {
		return found
	}
	return &section{}
}

// value returns the first value of a name, which takes precedence over later values. It returns ""
// if there is none.
func (s *section) value(name string) string {
	if values := s.values[name]; len(values) > 0 {
		return values[0]
	}
	return ""
}

// enter returns the named subsection, to which the parser adds the following lines. In krb5.conf, a
// * marks a section as final, which forbids later additions. If the subsection is already final,
// enter returns a throwaway section, so the lines are ignored.
func (s *section) enter(name string, final bool) *section {
	found := s.sections[name]
	switch {
	case found == nil:
		found = newSection()
		s.sections[name] = found
	case found.final:
		return newSection()
	}
	found.final = final
	return found
}

// profileParser reads one file.
type profileParser struct {
	root    *section
	include func(path string, isDirectory bool) error

	open []*section // the current section, followed by its open brace blocks
	// inUse is true inside [libdefaults], [realms] and [domain_realm], the sections that this
	// package reads.
	inUse bool
	// valueless is the name on the previous line, if that line had no value. A "{" on the current
	// line then opens a block with that name.
	valueless string
}

// parseProfile parses a file into root, and calls include for each include directive. Errors never
// quote the file's content.
func parseProfile(text string, root *section, include func(path string, isDirectory bool) error) error {
	p := &profileParser{root: root, include: include}
	number := 0
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)) {
		number++
		if err := p.line(strings.TrimSpace(line)); err != nil {
			return fmt.Errorf("line %d: %w", number, err)
		}
	}
	return nil
}

func (p *profileParser) line(line string) error {
	if line == "" || line[0] == '#' || line[0] == ';' {
		return nil
	}
	valueless := p.valueless
	p.valueless = ""
	word := strings.Fields(line)[0]
	argument := strings.TrimSpace(line[len(word):])
	isDirective := argument != "" && argument[0] != '='
	switch {
	case isDirective && (word == "include" || word == "includedir"):
		return p.include(argument, word == "includedir")
	case isDirective && word == "module" && p.open == nil:
		return errors.New("the settings come from a module of MIT Kerberos, which this program cannot load; write them into the file")
	case line[0] == '[':
		return p.heading(line)
	case p.open == nil: // text before the first section is ignored
		return nil
	case line[0] == '{' && valueless != "":
		if err := p.openBrace(valueless); err != nil {
			return err
		}
		return p.line(strings.TrimSpace(line[1:]))
	case line[0] == '}' && len(p.open) > 1:
		if strings.HasPrefix(line, "}*") {
			p.current().final = true
		}
		p.open = p.open[:len(p.open)-1]
		return nil
	case line[0] == '}':
		return p.syntaxError("a } has no matching {")
	}
	return p.relation(line)
}

func (p *profileParser) current() *section { return p.open[len(p.open)-1] }

// syntaxError returns a syntax error if this package uses the current section. Errors in other
// sections are ignored, because those sections belong to other programs.
func (p *profileParser) syntaxError(text string) error {
	if !p.inUse {
		return nil
	}
	return errors.New(text)
}

func (p *profileParser) heading(line string) error {
	name, rest, closed := strings.Cut(line[1:], "]")
	if !closed {
		return errors.New("the name of a section must end with ]")
	}
	if len(p.open) > 1 && p.inUse {
		return errors.New("a section begins, but a } is missing before it")
	}
	name = strings.ToLower(strings.TrimSpace(name))
	p.open = []*section{p.root.enter(name, strings.HasPrefix(rest, "*"))}
	p.inUse = slices.Contains([]string{"libdefaults", "realms", "domain_realm"}, name)
	return nil
}

func (p *profileParser) openBrace(tag string) error {
	if len(p.open) > maxNesting {
		return fmt.Errorf("more than %d braces are open", maxNesting)
	}
	name, _, final := strings.Cut(tag, "*")
	p.open = append(p.open, p.current().enter(name, final))
	return nil
}

// relation parses a line of the form "name = value" or "name = {".
func (p *profileParser) relation(line string) error {
	tag, written, found := strings.Cut(line, "=")
	tag, written = strings.TrimSpace(tag), strings.TrimSpace(written)
	if !found || tag == "" {
		return p.syntaxError("it must have the form name = value")
	}
	switch withoutComment(written) {
	case "{":
		return p.openBrace(tag)
	case "":
		p.valueless = tag
		return nil
	}
	name, _, final := strings.Cut(tag, "*")
	if s := p.current(); !s.finalValues[name] {
		s.values[name] = append(s.values[name], valueOf(written))
		s.finalValues[name] = final
	}
	return nil
}

func withoutComment(written string) string {
	if at := strings.IndexAny(written, "#;"); at >= 0 {
		return strings.TrimSpace(written[:at])
	}
	return written
}

// valueOf unquotes a non-empty value. It supports double quotes with the escapes of MIT Kerberos,
// and single quotes as in Java.
func valueOf(written string) string {
	if inner, _, closed := strings.Cut(written[1:], "'"); written[0] == '\'' && closed {
		return strings.TrimSpace(inner)
	}
	if written[0] != '"' {
		return withoutComment(written)
	}
	var value []byte
	for i := 1; i < len(written) && written[i] != '"'; i++ {
		c := written[i]
		if c == '\\' && i+1 < len(written) {
			i++
			c = written[i]
			if at := strings.IndexByte("ntb", c); at >= 0 {
				c = "\n\t\b"[at]
			}
		}
		value = append(value, c)
	}
	return strings.TrimSpace(string(value))
}
