package sasl

import (
	"errors"
	"fmt"
	"strings"
)

// Java's login configuration (JAAS) lists login modules and their options:
//
//	org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="secret";
//
// The setting sasl.jaas.config contains one module. A file contains named sections, such as
// KafkaServer { ... };, each with one or more modules. Parse errors give a position but never quote
// the text, which may be part of a password.

// LoginModule is one entry of a login configuration.
type LoginModule struct {
	Class   string // the Java class name
	Options map[string]string
}

// The login modules that this package knows.
const (
	PlainModule  = "org.apache.kafka.common.security.plain.PlainLoginModule"
	ScramModule  = "org.apache.kafka.common.security.scram.ScramLoginModule"
	OAuthModule  = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	DigestModule = "org.apache.zookeeper.server.auth.DigestLoginModule"
)

// ParseJAAS parses the value of sasl.jaas.config. Unlike Java, it accepts a value without the final
// semicolon.
func ParseJAAS(text string) (LoginModule, error) {
	p := &jaasParser{text: text}
	p.next()
	if p.kind == tokenEnd {
		return LoginModule{}, errors.New("it names no login module")
	}
	m, err := p.module()
	if err == nil && p.kind != tokenEnd {
		err = p.errorf("there is more after the first login module; only one is allowed")
	}
	return m, err
}

// ParseJAASFile parses the text of a JAAS file, and returns its login modules by section name.
func ParseJAASFile(text string) (map[string][]LoginModule, error) {
	p := &jaasParser{text: text, braces: true}
	sections := map[string][]LoginModule{}
	for p.next(); p.kind != tokenEnd; {
		name := p.value
		if !p.isText() {
			return nil, p.errorf("a section must begin with its name, such as KafkaServer")
		}
		if _, twice := sections[name]; twice {
			return nil, p.errorf("a section is there twice")
		}
		p.next()
		if p.kind != '{' {
			return nil, p.errorf("a { must follow the name of a section")
		}
		var modules []LoginModule
		for p.next(); p.kind != '}'; {
			m, err := p.module()
			if err != nil {
				return nil, err
			}
			modules = append(modules, m)
		}
		p.next()
		if p.kind != ';' {
			return nil, p.errorf("a section must end with };")
		}
		p.next()
		sections[name] = modules
	}
	return sections, nil
}

// Token kinds. A punctuation token uses its own character as its kind.
const (
	tokenEnd    = 0
	tokenWord   = 'w'
	tokenQuoted = 'q'
	tokenBad    = '!' // a lexical error, whose message is in jaasParser.value
)

type jaasParser struct {
	text string
	// braces is true if { and } are tokens, which is the case in a JAAS file.
	braces bool

	at     int
	kind   rune
	value  string
	starts int // where the token starts
}

func (p *jaasParser) isText() bool { return p.kind == tokenWord || p.kind == tokenQuoted }

func (p *jaasParser) errorf(format string, args ...any) error {
	before := p.text[:p.starts]
	line := strings.Count(before, "\n") + strings.Count(before, "\r") - strings.Count(before, "\r\n") + 1
	column := p.starts - strings.LastIndexAny(before, "\r\n")
	if p.kind == tokenBad {
		format, args = "%s", []any{p.value}
	}
	return fmt.Errorf("line %d, column %d: %s", line, column, fmt.Sprintf(format, args...))
}

// module parses "Class flag name=value ... ;". It starts at the current token, and advances to the
// token after the semicolon.
func (p *jaasParser) module() (LoginModule, error) {
	m := LoginModule{Class: p.value, Options: map[string]string{}}
	if !p.isText() {
		return m, p.errorf("expected the class of a login module, such as %s", PlainModule)
	}
	p.next()
	switch flag := strings.ToLower(p.value); {
	case !p.isText(), flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional":
		return m, p.errorf("the word required must follow the class of a login module")
	}
	for p.next(); p.kind != ';' && (p.braces || p.kind != tokenEnd); p.next() {
		name := p.value
		if !p.isText() {
			return m, p.errorf(`an option such as username="alice" must stand here, or a semicolon at the end`)
		}
		p.next()
		if p.kind != '=' {
			return m, p.errorf("an equals sign must follow the name of an option; a value with blanks or quotes must be in quotes")
		}
		p.next()
		if !p.isText() {
			return m, p.errorf("an option has no value")
		}
		m.Options[name] = p.value
	}
	p.next()
	return m, nil
}

// next reads the next token. As in Java, white space separates tokens, "/", "//" and "/* */" start
// comments, and a quoted string must end on its line.
func (p *jaasParser) next() {
	p.skip()
	p.starts, p.value = p.at, ""
	if p.at >= len(p.text) {
		p.kind = tokenEnd
		return
	}
	c := p.text[p.at]
	switch {
	case c == '"' || c == '\'':
		p.quoted(c)
	case c == '=' || c == ';' || p.braces && (c == '{' || c == '}'):
		p.kind = rune(c)
		p.at++
	default:
		for p.at < len(p.text) && !p.endsWord(p.text[p.at]) {
			p.at++
		}
		p.kind, p.value = tokenWord, p.text[p.starts:p.at]
		// It would be ambiguous whether a comment starts here or the value continues.
		if strings.Contains(p.value, "//") || strings.Contains(p.value, "/*") {
			p.kind, p.value = tokenBad, "a value with // or /* must be in quotes, and a comment needs a blank before it"
		}
	}
}

func (p *jaasParser) endsWord(c byte) bool {
	return c <= ' ' || strings.IndexByte(`;="'`, c) >= 0 || p.braces && (c == '{' || c == '}')
}

// skip passes over blanks and comments.
func (p *jaasParser) skip() {
	for p.at < len(p.text) {
		rest := p.text[p.at:]
		end := 0
		switch {
		case rest[0] <= ' ':
			end = 1
		case strings.HasPrefix(rest, "/*"):
			end = strings.Index(rest[2:], "*/") + 4
			if end < 4 {
				end = len(rest)
			}
		// As in Java, even a single slash starts a line comment. Unlike in Java, a slash after "="
		// starts an unquoted path instead.
		case strings.HasPrefix(rest, "//"), rest[0] == '/' && p.kind != '=':
			end = strings.IndexAny(rest, "\r\n")
			if end < 0 {
				end = len(rest)
			}
		default:
			return
		}
		p.at += end
	}
}

var jaasEscapes = map[byte]byte{'a': 7, 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': 11}

// quoted reads a text in quotes, with the escapes of Java's strings.
func (p *jaasParser) quoted(quote byte) {
	var b strings.Builder
	for p.at++; p.at < len(p.text); p.at++ {
		c := p.text[p.at]
		switch {
		case c == quote:
			p.at++
			p.kind, p.value = tokenQuoted, b.String()
			return
		case c == '\n' || c == '\r':
			p.kind, p.value = tokenBad, "a quote is not closed on its line"
			return
		case c != '\\' || p.at+1 == len(p.text):
			b.WriteByte(c)
		default:
			p.at++
			c = p.text[p.at]
			if c >= '0' && c <= '7' {
				b.WriteRune(p.octal())
			} else if e, ok := jaasEscapes[c]; ok {
				b.WriteByte(e)
			} else {
				b.WriteByte(c)
			}
		}
	}
	p.kind, p.value = tokenBad, "a quote is not closed"
}

// octal reads an octal escape of up to three digits and at most 0377. It leaves p.at on the last
// digit.
func (p *jaasParser) octal() rune {
	n := rune(p.text[p.at] - '0')
	for digits := 1; digits < 3 && p.at+1 < len(p.text); digits++ {
		d := p.text[p.at+1]
		if d < '0' || d > '7' || n*8+rune(d-'0') > 0o377 {
			break
		}
		n = n*8 + rune(d-'0')
		p.at++
	}
	return n
}
