package javaregex

import "errors"

// class parses a character class. If nested is true, the opening [ has been read, and class
// consumes the closing ]. Otherwise it parses the operand after &&, and leaves the ] for the
// enclosing class.
func (t *translator) class(nested bool) (runeSet, error) {
	var set runeSet
	some, negated := false, false
	if nested && t.skipFree() == '^' {
		t.at++
		negated = true
	}
	add := func(more runeSet) { set, some = union(set, more), true }
	for {
		switch c := t.skipFree(); {
		case c == end:
			return nil, errors.New("Unclosed character class")
		case c == ']' && some:
			if nested {
				t.at++
			}
			if negated {
				set = set.negate()
			}
			return set, nil
		case c == '[':
			t.at++
			inner, err := t.class(true)
			if err != nil {
				return nil, err
			}
			add(inner)
		case c == '&' && t.peekAt(1) == '&':
			t.at += 2
			right, found, err := t.classOperand()
			switch {
			case err != nil:
				return nil, err
			case some && found:
				set = intersect(set, right)
			case found:
				add(right)
			case !some:
				return nil, errors.New("Bad class syntax")
			}
		default:
			more, err := t.classRange()
			if err != nil {
				return nil, err
			}
			add(more)
		}
	}
}

// classOperand parses the right operand of &&: either classes in brackets, or the rest of the
// enclosing class.
func (t *translator) classOperand() (set runeSet, found bool, err error) {
	for {
		c := t.skipFree()
		if c == ']' || c == '&' || c == end {
			return set, found, nil
		}
		if c == '[' {
			t.at++
		}
		more, err := t.class(c == '[')
		if err != nil {
			return nil, false, err
		}
		set, found = union(set, more), true
	}
}

// classRange parses a character, a range such as a-z, or an escape such as \d in a character class.
func (t *translator) classRange() (runeSet, error) {
	low, set, err := t.classChar()
	if err != nil || set != nil {
		return set, err
	}
	if t.skipFree() != '-' {
		return t.folded(rangeOf(low, low)), nil
	}
	if next := t.peekAt(1); next == '[' || next == ']' || next == end {
		return t.folded(rangeOf(low, low)), nil
	}
	t.at++
	t.skipFree()
	high, set, err := t.classChar()
	switch {
	case err != nil:
		return nil, err
	case set != nil || high < low:
		return nil, errors.New("Illegal character range")
	}
	return t.folded(rangeOf(low, high)), nil
}

// classChar parses one element of a class. It returns a character, or a set for an escape such as
// \d.
func (t *translator) classChar() (rune, runeSet, error) {
	c := t.peekAt(0)
	// With the (?x) flag, skipping whitespace may have led to the end of the pattern.
	if c == end {
		return 0, nil, errors.New("Unclosed character class")
	}
	t.at++
	if c != '\\' {
		return c, nil, nil
	}
	return t.escape()
}

func (t *translator) folded(set runeSet) runeSet {
	if !t.flags.ignoreCase {
		return set
	}
	return set.fold(t.flags.unicode)
}
