package pattern

import (
	"strings"
	"unicode/utf8"
)

// outline counts the constructs in a regular expression that are slow to parse. Go's parser takes
// seconds for some expressions of 30 KB, so they must be detected before parsing. The counts are
// accurate up to the first syntax error, where the parser would stop anyway.
type outline struct {
	// depth is the maximum nesting depth of parentheses.
	depth int
	// operators is the largest number of character classes and operators in one branch of an
	// alternation such as a|b.
	operators      int
	unicodeClasses int
	// foldedRanges counts the character ranges that follow the case-insensitive flag (?i), and may
	// extend beyond ASCII.
	foldedRanges int
}

// outliner computes the outline of an expression in one pass.
type outliner struct {
	outline
	rest        string
	ignoresCase bool
	// groups is the stack of open groups. The first element stands for the whole expression.
	groups []openGroup
}

type openGroup struct {
	// operators counts the classes and operators in the current alternative.
	operators int
	// most is the largest number of classes and operators in any earlier alternative of the group.
	most            int
	hasAlternatives bool
}

func outlineOf(text string) outline {
	o := &outliner{rest: text, groups: make([]openGroup, 1, 8)}
	for o.rest != "" {
		o.readElement()
	}
	for len(o.groups) > 0 {
		o.closeGroup()
	}
	return o.outline
}

func (o *outliner) readElement() {
	if o.skip(`\Q`) {
		_, o.rest, _ = strings.Cut(o.rest, `\E`)
		return
	}
	group := &o.groups[len(o.groups)-1]
	switch element := o.readCharacter(); element {
	case "(":
		group.operators++
		o.openGroup()
	case ")":
		if len(o.groups) > 1 {
			o.closeGroup()
		}
	case "|":
		*group = openGroup{most: max(group.most, group.operators), hasAlternatives: true}
	case "[":
		group.operators++
		o.readClass()
	case ".", "*", "+", "?", "{", "^", "$", `\A`, `\z`, `\b`, `\B`:
		group.operators++
	default:
		if isClassEscape(element) {
			group.operators++
		}
	}
}

func (o *outliner) openGroup() {
	if o.skip("?") {
		rest := strings.TrimLeft(o.rest, "imsU")
		o.ignoresCase = o.ignoresCase || strings.Contains(o.rest[:len(o.rest)-len(rest)], "i")
		o.rest = rest
	}
	o.groups = append(o.groups, openGroup{})
	o.depth = max(o.depth, len(o.groups)-1)
}

// closeGroup pops the innermost group, and adds the operator count of its largest alternative to
// the enclosing group.
func (o *outliner) closeGroup() {
	last := len(o.groups) - 1
	group := o.groups[last]
	o.groups = o.groups[:last]
	most := max(group.most, group.operators)
	if group.hasAlternatives {
		o.operators = max(o.operators, most)
	}
	if last > 0 {
		o.groups[last-1].operators += most
	}
}

// readClass consumes a character class after its opening bracket. A closing bracket in the first
// position is a literal.
func (o *outliner) readClass() {
	o.skip("^")
	for o.rest != "" {
		o.readClassItem()
		if o.skip("]") {
			return
		}
	}
}

func (o *outliner) readClassItem() {
	if name, ok := strings.CutPrefix(o.rest, "[:"); ok {
		name = strings.TrimLeft(name, "^abcdefghijklmnopqrstuvwxyz")
		if rest, ok := strings.CutPrefix(name, ":]"); ok {
			o.rest = rest
			return
		}
	}
	first := o.readCharacter()
	if isClassEscape(first) || len(o.rest) < 2 || o.rest[0] != '-' || o.rest[1] == ']' {
		return
	}
	o.skip("-")
	last := o.readCharacter()
	if o.ignoresCase && (last[0] >= utf8.RuneSelf || len(last) >= len(`\200`)) {
		o.foldedRanges++
	}
}

// readCharacter reads one character, or one escape sequence.
func (o *outliner) readCharacter() string {
	_, n := utf8.DecodeRuneInString(o.rest)
	if o.rest[0] == '\\' && len(o.rest) > 1 {
		n = escapeLength(o.rest)
	}
	character := o.rest[:n]
	o.rest = o.rest[n:]
	if strings.HasPrefix(character, `\p`) || strings.HasPrefix(character, `\P`) {
		o.unicodeClasses++
	}
	return character
}

// escapeLength returns the length of the escape sequence at the start of text, which must have at
// least two bytes.
func escapeLength(text string) int {
	kind := text[1]
	switch {
	case strings.IndexByte("pPx", kind) >= 0 && strings.HasPrefix(text[2:], "{"):
		_, rest, _ := strings.Cut(text, "}")
		return len(text) - len(rest)
	case kind == 'p' || kind == 'P':
		return min(len(`\pL`), len(text))
	case kind == 'x':
		return min(len(`\x41`), len(text))
	case '0' <= kind && kind <= '7':
		digits := text[1:min(len(`\101`), len(text))]
		return 1 + len(digits) - len(strings.TrimLeft(digits, "01234567"))
	}
	return 2
}

func isClassEscape(character string) bool {
	return len(character) > 1 && character[0] == '\\' && strings.IndexByte("dDsSwWpP", character[1]) >= 0
}

func (o *outliner) skip(prefix string) bool {
	rest, found := strings.CutPrefix(o.rest, prefix)
	o.rest = rest
	return found
}
