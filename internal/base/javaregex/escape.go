package javaregex

import (
	"errors"
	"fmt"
	"strconv"
	"unicode"
)

// escape parses the text after a backslash, inside or outside a class. It returns a character, or a
// set for an escape such as \d.
func (t *translator) escape() (rune, runeSet, error) {
	c := t.peekAt(0)
	if c == end {
		return 0, nil, errors.New("Unexpected internal error: a \\ ends the pattern")
	}
	t.at++
	if set, ok := escapedSets[c]; ok {
		return 0, set, nil
	}
	if r, ok := escapedRunes[c]; ok {
		return r, nil, nil
	}
	switch c {
	case '0':
		r, err := t.octal()
		return r, nil, err
	case 'x', 'u':
		r, err := t.hex(c)
		return r, nil, err
	case 'c':
		if t.at == len(t.text) {
			return 0, nil, errors.New("Illegal control escape sequence")
		}
		t.at++
		return t.text[t.at-1] ^ 64, nil, nil
	case 'p', 'P':
		set, err := t.property()
		if c == 'P' {
			set = set.negate()
		}
		return 0, set, err
	}
	if c < 0x80 && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
		return 0, nil, fmt.Errorf("Illegal/unsupported escape sequence \\%c", c)
	}
	return c, nil, nil
}

var escapedRunes = map[rune]rune{'t': '\t', 'n': '\n', 'r': '\r', 'f': '\f', 'a': '\a', 'e': 0x1b}

var escapedSets = map[rune]runeSet{
	'd': digits, 'D': digits.negate(), 'w': wordSet, 'W': wordSet.negate(), 's': blanks, 'S': blanks.negate(),
	'h': horizontal, 'H': horizontal.negate(), 'v': verticals, 'V': verticals.negate(),
}

// octal reads the digits of \0n, \0nn and \0mnn, up to \0377.
func (t *translator) octal() (rune, error) {
	n, start := rune(0), t.at
	for c := t.peekAt(0); c >= '0' && c <= '7' && t.at-start < 3 && n*8+c-'0' <= 0o377; c = t.peekAt(0) {
		n = n*8 + c - '0'
		t.at++
	}
	if t.at == start {
		return 0, errors.New("Illegal octal escape sequence")
	}
	return n, nil
}

// hex reads the digits of \xhh, \x{h...} and \uhhhh.
func (t *translator) hex(kind rune) (rune, error) {
	size := map[rune]int{'x': 2, 'u': 4}[kind]
	from, to := t.at, t.at+size
	after := to
	if kind == 'x' && t.peekAt(0) == '{' {
		from++
		for to = from; to < len(t.text) && t.text[to] != '}'; to++ {
		}
		after = to + 1
	}
	if after > len(t.text) {
		return 0, errors.New("Illegal hexadecimal escape sequence")
	}
	n, err := strconv.ParseUint(string(t.text[from:to]), 16, 32)
	if err != nil || n > unicode.MaxRune {
		return 0, errors.New("Illegal hexadecimal escape sequence")
	}
	t.at = after
	return rune(n), nil
}

// property parses the name after \p or \P, and returns the set of characters with that name.
func (t *translator) property() (runeSet, error) {
	c := t.peekAt(0)
	if c == end {
		return nil, errors.New("Unknown character property")
	}
	t.at++
	if c != '{' {
		return property(string(c), t.flags.ignoreCase)
	}
	start := t.at
	for t.peekAt(0) != '}' {
		if t.at == len(t.text) {
			return nil, errors.New("Unclosed character family")
		}
		t.at++
	}
	t.at++
	return property(string(t.text[start:t.at-1]), t.flags.ignoreCase)
}
