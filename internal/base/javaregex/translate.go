package javaregex

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// translator parses a Java pattern from left to right. It writes one translation for the
// backtracking engine (full) and one for package regexp (linear).
type translator struct {
	text   []rune
	at     int
	flags  flags
	groups int            // groups counts the capturing groups opened so far.
	names  map[string]int // names maps the name of a group to its number.
	depth  int

	full, linear strings.Builder
	// needsFull is set if package regexp cannot express the pattern.
	needsFull bool
	// hasEnd is set if the pattern contains $ or \Z, which in Java also match before a final line
	// break.
	hasEnd bool
	// hasReference is set if the pattern contains a back reference.
	hasReference bool
}

type flags struct{ ignoreCase, multiline, dotAll, unicode, comments, unixLines bool }

// end is the value that peekAt returns beyond the last character of the pattern.
const end = rune(-1)

func (t *translator) run() error {
	// Java allows \Q...\E anywhere in a pattern. Expand it first, so that the parser need not
	// handle it.
	t.text = unquote(t.text)
	if err := t.alternatives(); err != nil {
		return err
	}
	if t.at < len(t.text) {
		return errors.New("Unmatched closing ')'")
	}
	return nil
}

// unquote replaces each \Q...\E with the equivalent escaped text. For example, \Qa.b\E becomes
// a\.b.
func unquote(text []rune) []rune {
	var out []rune
	for i := 0; i < len(text); i++ {
		if text[i] != '\\' || i+1 == len(text) {
			out = append(out, text[i])
			continue
		}
		if text[i+1] != 'Q' {
			out = append(out, text[i], text[i+1])
			i++
			continue
		}
		for i += 2; i < len(text) && !(text[i] == '\\' && i+1 < len(text) && text[i+1] == 'E'); i++ {
			if r := text[i]; r < 0x80 && !unicode.IsLetter(r) && !unicode.IsDigit(r) {
				out = append(out, '\\')
			}
			out = append(out, text[i])
		}
		i++ // Skip the backslash; the outer loop skips the E.
	}
	return out
}

func (t *translator) peekAt(ahead int) rune {
	if t.at+ahead >= len(t.text) {
		return end
	}
	return t.text[t.at+ahead]
}

// skipFree skips whitespace and comments if the flag x is set, and returns the next character
// without consuming it.
func (t *translator) skipFree() rune {
	for t.flags.comments {
		switch c := t.peekAt(0); {
		case c == '#':
			for c := t.peekAt(0); c != end && c != '\n' &&
				(t.flags.unixLines || !slices.Contains([]rune("\r\u0085\u2028\u2029"), c)); c = t.peekAt(0) {
				t.at++
			}
		case c != end && strings.ContainsRune(" \t\n\v\f\r", c):
			t.at++
		default:
			return c
		}
	}
	return t.peekAt(0)
}

func (t *translator) both(text string) { t.write(text, text) }

func (t *translator) write(full, linear string) {
	t.full.WriteString(full)
	t.linear.WriteString(linear)
}

// onlyFull writes a construct that only the backtracking engine supports.
func (t *translator) onlyFull(text string) {
	t.full.WriteString(text)
	t.needsFull = true
}

func (t *translator) set(s runeSet) {
	if text := s.String(); text != "" {
		t.both(text)
		return
	}
	t.write(`(?!)`, `[^\x00-\x{10FFFF}]`)
}

// maxDepth limits the nesting of groups. It is far above the depth of any handwritten pattern.
const maxDepth = 200

// alternatives translates branches that are separated by |, up to a closing parenthesis or the end
// of the pattern.
func (t *translator) alternatives() error {
	t.depth++
	if t.depth > maxDepth {
		return errors.New("too many groups inside each other")
	}
	defer func() { t.depth-- }()
	for {
		switch c := t.skipFree(); c {
		case end, ')':
			return nil
		case '|':
			t.at++
			t.both("|")
		default:
			flags, err := t.inlineFlags()
			if err == nil && !flags {
				err = t.item()
				if err == nil {
					err = t.quantifier()
				}
			}
			if err != nil {
				return err
			}
		}
	}
}

// item translates one element that a quantifier can apply to: a character, class, group, anchor or
// escape.
func (t *translator) item() error {
	c := t.text[t.at]
	t.at++
	switch c {
	case '(':
		return t.group()
	case '[':
		set, err := t.class(true)
		if err == nil {
			t.set(set)
		}
		return err
	case '*', '+', '?':
		t.at--
		return fmt.Errorf("Dangling meta character '%c'", c)
	// A count with nothing to repeat, such as the {3} in a{2}{3}. Java repeats the empty string.
	case '{':
		t.at--
		t.both("(?:)")
		return nil
	case '^':
		if t.flags.multiline {
			t.onlyFull("(?:" + t.lineStart() + ")")
		} else {
			t.both(`(?:\A)`)
		}
		return nil
	case '$':
		if t.flags.multiline {
			t.onlyFull("(?:" + t.lineEnd() + ")")
		} else {
			t.lastEnd()
		}
		return nil
	case '.':
		switch {
		case t.flags.dotAll:
			t.set(rangeOf(0, unicode.MaxRune))
		case t.flags.unixLines:
			t.set(setOf("\n").negate())
		default:
			t.set(lineEnds.negate())
		}
		return nil
	case '\\':
		return t.escaped()
	}
	t.set(t.folded(rangeOf(c, c)))
	return nil
}

// lastEnd translates $ and \Z, which match at the end of the text or before its final line break.
func (t *translator) lastEnd() {
	t.hasEnd = true
	if t.flags.unixLines {
		t.write(`(?:(?=\n?\z))`, `(?:\z)`)
		return
	}
	t.write("(?:(?=\\r\\n\\z|[\\n\\r\u0085\u2028\u2029]?\\z)(?<!\\r(?=\\n)))", `(?:\z)`)
}

func (t *translator) lineStart() string {
	if t.flags.unixLines {
		return `\A|(?<=\n)(?!\z)`
	}
	return "\\A|(?<=[\\n\u0085\u2028\u2029]|\\r(?!\\n))(?!\\z)"
}

func (t *translator) lineEnd() string {
	if t.flags.unixLines {
		return `(?=\n|\z)`
	}
	return "(?=[\\n\\r\u0085\u2028\u2029]|\\z)(?<!\\r(?=\\n))"
}

// escaped translates a backslash escape outside a character class.
func (t *translator) escaped() error {
	switch c := t.peekAt(0); c {
	case 'A':
		t.both(`(?:\A)`)
	case 'z':
		t.both(`(?:\z)`)
	case 'Z':
		t.lastEnd()
	case 'G':
		t.onlyFull(`(?:\G)`)
	case 'b', 'B':
		if t.peekAt(1) == '{' && t.peekAt(2) == 'g' {
			return errors.New(`\b{g} is not supported here`)
		}
		t.onlyFull(`(?:\` + string(c) + `)`)
	case 'R':
		t.onlyFull("(?:\\r\\n|[\\n\\v\\f\\r\u0085\u2028\u2029])")
	case 'X':
		t.onlyFull(`(?:\X)`)
	case 'k':
		return t.namedReference()
	case '1', '2', '3', '4', '5', '6', '7', '8', '9':
		t.reference()
		return nil
	default:
		r, set, err := t.escape()
		if err != nil {
			return err
		}
		if set == nil {
			set = t.folded(rangeOf(r, r))
		}
		t.set(set)
		return nil
	}
	t.at++
	return nil
}

// reference translates a backreference such as \1. As in Java, \12 means group 12 if that many
// groups have been opened, and otherwise group 1 followed by the digit 2.
func (t *translator) reference() {
	n := int(t.peekAt(0) - '0')
	t.at++
	for c := t.peekAt(0); c >= '0' && c <= '9' && n*10+int(c-'0') <= t.groups; c = t.peekAt(0) {
		n = n*10 + int(c-'0')
		t.at++
	}
	t.refer(n)
}

func (t *translator) refer(n int) {
	t.hasReference = true
	switch {
	case n > t.groups:
		// In Java, a backreference to a later group never matches. Neither does (?!).
		t.onlyFull(`(?!)`)
	case t.flags.ignoreCase:
		t.onlyFull(fmt.Sprintf(`(?i:\%d)`, n))
	default:
		t.onlyFull(fmt.Sprintf(`(?:\%d)`, n))
	}
}

func (t *translator) namedReference() error {
	t.at++
	if t.peekAt(0) != '<' {
		return errors.New(`\k is not followed by '<' for named capturing group`)
	}
	t.at++
	name, err := t.name()
	if err != nil {
		return err
	}
	n, ok := t.names[name]
	if !ok {
		return fmt.Errorf("named capturing group <%s> does not exist", name)
	}
	t.refer(n)
	return nil
}

// name reads the name of a capturing group, and consumes the closing >.
func (t *translator) name() (string, error) {
	start := t.at
	for c := t.peekAt(0); c < 0x80 && (unicode.IsLetter(c) || t.at > start && unicode.IsDigit(c)); c = t.peekAt(0) {
		t.at++
	}
	if t.at == start || t.peekAt(0) != '>' {
		return "", errors.New("named capturing group is missing trailing '>'")
	}
	t.at++
	return string(t.text[start : t.at-1]), nil
}

// group translates a group whose opening parenthesis has been consumed.
func (t *translator) group() error {
	outer := t.flags
	if t.peekAt(0) != '?' {
		t.groups++
		t.both("(")
		return t.close(outer)
	}
	t.at++
	c := t.peekAt(0)
	t.at++
	switch c {
	case ':':
		t.both("(?:")
	case '=', '!', '>':
		t.onlyFull("(?" + string(c))
	case '<':
		if c := t.peekAt(0); c == '=' || c == '!' {
			t.at++
			t.onlyFull("(?<" + string(c))
			break
		}
		name, err := t.name()
		if err != nil {
			return err
		}
		if _, twice := t.names[name]; twice {
			return fmt.Errorf("Named capturing group <%s> is already defined", name)
		}
		t.groups++
		t.names[name] = t.groups
		t.both("(")
	default:
		t.at--
		more, err := t.readFlags()
		if err != nil {
			return err
		}
		t.flags = more
		t.at++ // Skip the colon.
		t.both("(?:")
	}
	return t.close(outer)
}

// inlineFlags parses flags such as (?i), and reports whether it found any. They apply until the end
// of the enclosing group, and cannot have a quantifier.
func (t *translator) inlineFlags() (bool, error) {
	if t.peekAt(0) != '(' || t.peekAt(1) != '?' || strings.ContainsRune(":=!><", t.peekAt(2)) {
		return false, nil
	}
	start := t.at
	t.at += 2
	more, err := t.readFlags()
	if err != nil {
		return false, err
	}
	if t.peekAt(0) == ':' {
		t.at = start
		return false, nil
	}
	t.at++
	t.flags = more
	return true, nil
}

func (t *translator) close(outer flags) error {
	if err := t.alternatives(); err != nil {
		return err
	}
	if t.peekAt(0) != ')' {
		return errors.New("Unclosed group")
	}
	t.at++
	t.flags = outer
	t.both(")")
	return nil
}

func (t *translator) readFlags() (flags, error) {
	f, on := t.flags, true
	for ; ; t.at++ {
		switch c := t.peekAt(0); c {
		case 'i':
			f.ignoreCase = on
		case 'm':
			f.multiline = on
		case 's':
			f.dotAll = on
		case 'u':
			f.unicode = on
		case 'x':
			f.comments = on
		case 'd':
			f.unixLines = on
		case '-':
			if !on {
				return f, errors.New("Unknown inline modifier")
			}
			on = false
		case ':', ')':
			return f, nil
		case 'U':
			return f, errors.New("the flag U is not supported here; name the classes, like \\p{IsAlphabetic}")
		default:
			return f, errors.New("Unknown inline modifier")
		}
	}
}

// quantifier translates the quantifier after an item, if there is one.
func (t *translator) quantifier() error {
	c := t.skipFree()
	switch c {
	case '*', '+', '?':
		t.at++
		t.both(string(c))
	case '{':
		if err := t.count(); err != nil {
			return err
		}
	default:
		return nil
	}
	switch t.skipFree() {
	case '?':
		t.at++
		t.both("?")
	case '+':
		t.at++
		t.onlyFull("+")
	}
	return nil
}

// count reads {n}, {n,} or {n,m}.
func (t *translator) count() error {
	t.at++
	number := func() (int, bool) {
		start := t.at
		for c := t.peekAt(0); c >= '0' && c <= '9'; c = t.peekAt(0) {
			t.at++
		}
		n, err := strconv.ParseInt(string(t.text[start:t.at]), 10, 32)
		return int(n), err == nil
	}
	low, ok := number()
	if !ok {
		return errors.New("Illegal repetition")
	}
	text := "{" + strconv.Itoa(low)
	if t.peekAt(0) == ',' {
		t.at++
		text += ","
		if t.peekAt(0) != '}' {
			high, ok := number()
			if !ok || high < low {
				return errors.New("Illegal repetition range")
			}
			text += strconv.Itoa(high)
		}
	}
	if t.peekAt(0) != '}' {
		return errors.New("Unclosed counted closure")
	}
	t.at++
	t.both(text + "}")
	return nil
}
