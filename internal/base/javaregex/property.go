package javaregex

import (
	"fmt"
	"strings"
	"unicode"
)

var (
	digits     = rangeOf('0', '9')
	lower      = rangeOf('a', 'z')
	upper      = rangeOf('A', 'Z')
	wordSet    = union(digits, lower, upper, setOf("_"))
	blanks     = setOf(" \t\n\v\f\r")
	verticals  = setOf("\n\v\f\r\u0085\u2028\u2029")
	horizontal = union(setOf(" \t\u00a0\u1680\u180e\u202f\u205f\u3000"), rangeOf(0x2000, 0x200a))
	lineEnds   = setOf("\n\r\u0085\u2028\u2029")
	graph      = rangeOf('!', '~')
)

// posix maps the names of POSIX classes, as in \p{Alpha}, to their characters.
var posix = map[string]runeSet{
	"Lower": lower, "Upper": upper, "Alpha": union(lower, upper), "Digit": digits, "Alnum": union(digits, lower, upper),
	"ASCII": rangeOf(0, 0x7f), "Punct": intersect(graph, union(digits, lower, upper).negate()), "Graph": graph, "Print": rangeOf(' ', '~'),
	"Blank": setOf(" \t"), "Cntrl": union(rangeOf(0, 0x1f), setOf("\x7f")),
	"XDigit": union(digits, rangeOf('a', 'f'), rangeOf('A', 'F')), "Space": blanks,
	"L1": rangeOf(0, 0xff), "all": rangeOf(0, unicode.MaxRune),
}

// binary returns the characters that have a binary Unicode property, as in \p{IsAlphabetic}. The
// name must be in lower case.
func binary(name string) (runeSet, bool) {
	p := unicode.Properties
	switch name {
	case "alphabetic":
		return tableSet(unicode.L, unicode.Nl, p["Other_Alphabetic"]), true
	case "letter":
		return tableSet(unicode.L), true
	case "ideographic":
		return tableSet(p["Ideographic"]), true
	case "lowercase":
		return tableSet(unicode.Ll, p["Other_Lowercase"]), true
	case "uppercase":
		return tableSet(unicode.Lu, p["Other_Uppercase"]), true
	case "titlecase":
		return tableSet(unicode.Lt), true
	case "white_space", "whitespace":
		return tableSet(p["White_Space"]), true
	case "control":
		return tableSet(unicode.Cc), true
	case "punctuation":
		return tableSet(unicode.P), true
	case "hex_digit", "hexdigit":
		return tableSet(p["Hex_Digit"], unicode.Nd), true
	case "digit":
		return tableSet(unicode.Nd), true
	}
	return nil, false
}

func script(name string) (runeSet, bool) {
	for known, table := range unicode.Scripts {
		if strings.EqualFold(known, name) {
			return tableSet(table), true
		}
	}
	return nil, false
}

func category(name string) (runeSet, bool) {
	switch name {
	case "LC":
		return tableSet(unicode.Lu, unicode.Ll, unicode.Lt), true
	case "LD":
		return tableSet(unicode.L, unicode.Nd), true
	case "Cn":
		return assigned().negate(), true
	case "C":
		return union(tableSet(unicode.C), assigned().negate()), true
	}
	table, ok := unicode.Categories[name]
	if !ok || len(name) > 2 {
		return nil, false
	}
	return tableSet(table), true
}

func assigned() runeSet {
	return tableSet(unicode.L, unicode.M, unicode.N, unicode.P, unicode.S, unicode.Z, unicode.C)
}

// property returns the characters that \p{name} matches.
func property(name string, ignoreCase bool) (runeSet, error) {
	set, ok := runeSet(nil), false
	if key, value, pair := strings.Cut(name, "="); pair {
		switch strings.ToLower(key) {
		case "sc", "script":
			set, ok = script(value)
		case "gc", "general_category":
			set, ok = category(value)
		}
	} else if rest, is := strings.CutPrefix(name, "java"); is {
		set, ok = binary(strings.ToLower(rest))
	} else if rest, is := strings.CutPrefix(name, "Is"); is {
		if set, ok = binary(strings.ToLower(rest)); !ok {
			if set, ok = category(rest); !ok {
				set, ok = script(rest)
			}
		}
	} else if set, ok = posix[name]; !ok {
		set, ok = category(name)
	}
	if !ok {
		return nil, fmt.Errorf("the character property {%s} is not known here", name)
	}
	// If case is ignored, the classes for lower, upper and title case all match the same letters.
	if ignoreCase {
		switch name {
		case "Lower", "Upper":
			return union(lower, upper), nil
		case "Lu", "Ll", "Lt", "javaLowerCase", "javaUpperCase", "IsLowercase", "IsUppercase":
			return tableSet(unicode.Lu, unicode.Ll, unicode.Lt), nil
		}
	}
	return set, nil
}
