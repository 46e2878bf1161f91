package pattern

import (
	"regexp/syntax"
	"unicode"
)

// size estimates the number of instructions that re compiles to. In a repetition such as x{5}, x
// counts five times if writtenOut is set, and otherwise once. The parser refuses trees of more than
// a few million instructions, so the result cannot overflow.
func size(re *syntax.Regexp, writtenOut bool) int {
	parts := 0
	for _, sub := range re.Sub {
		parts += size(sub, writtenOut)
	}
	switch re.Op {
	case syntax.OpLiteral:
		return len(re.Rune)
	case syntax.OpConcat:
		return parts
	case syntax.OpAlternate:
		return parts + len(re.Sub) - 1
	case syntax.OpRepeat:
		if writtenOut {
			return copies(re)*parts + optionalCopies(re)
		}
	}
	return parts + 1
}

// copies returns the number of copies of the operand in an expanded repetition: x{2,4} expands to
// xx(x(x)?)?, and x{2,} to xx+.
func copies(re *syntax.Regexp) int { return max(re.Min, re.Max, 1) }

// optionalCopies returns the number of ?, * and + operators in an expanded repetition. For example,
// x{2,4} expands to xx(x(x)?)?, which has two.
func optionalCopies(re *syntax.Regexp) int {
	if re.Max < 0 {
		return 1
	}
	return re.Max - re.Min
}

// width holds upper bounds on the number of partial matches, or match attempts, that the regexp
// engine tracks at the same time within one subexpression. Which bound applies depends on what
// precedes the subexpression.
type width struct {
	// once is the maximum number of simultaneous match attempts in the subexpression if it can
	// start at only one position of the text, as after a prefix of fixed length.
	once int
	// often is the maximum number of simultaneous match attempts in the subexpression if a new
	// attempt can start at every character, as after .*.
	often int
	// length is the common length of all texts that the subexpression matches, or 0 if their
	// lengths differ.
	length int
}

func measure(re *syntax.Regexp) width {
	switch re.Op {
	case syntax.OpLiteral:
		return width{once: 1, often: overlaps(re), length: len(re.Rune)}
	case syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return width{once: 1, often: 1, length: 1}
	case syntax.OpConcat:
		return measureSequence(re.Sub)
	case syntax.OpAlternate:
		return measureAlternatives(re.Sub)
	case syntax.OpQuest:
		part := measure(re.Sub[0])
		return width{once: part.once + 1, often: part.often + 1}
	case syntax.OpStar, syntax.OpPlus:
		return measureRepetition(measure(re.Sub[0]), 1, 1)
	case syntax.OpRepeat:
		if re.Max == 0 {
			break
		}
		return measureRepetition(measure(re.Sub[0]), copies(re), optionalCopies(re))
	}
	return width{once: 1, often: 1} // The remaining operators, such as ^ and \b, consume no character.
}

// overlaps returns an upper bound for the number of simultaneous attempts to match a literal. A new
// attempt can start only where the literal's first character occurs again, so overlaps counts these
// occurrences.
func overlaps(literal *syntax.Regexp) int {
	first := literal.Rune[0]
	n := 0
	for _, r := range literal.Rune {
		if r == first || literal.Flags&syntax.FoldCase != 0 && unicode.ToLower(r) == unicode.ToLower(first) {
			n++
		}
	}
	return n
}

// measureSequence returns an upper bound of the simultaneous match attempts in a concatenation of
// regular expressions. Normally the attempts of the parts add up. Fixed-length parts at the start
// are an exception. The matcher is in only one of them at a time, so only the part with the most
// attempts counts.
func measureSequence(parts []*syntax.Regexp) width {
	var w width
	fixed := true // fixed is true while all parts so far have a fixed length.
	widestFixed := 0
	// Count anchors such as ^ and $ separately. Their length is 0, which would otherwise be taken
	// to mean a variable length.
	anchors := 0
	for _, sub := range parts {
		part := measure(sub)
		w.often += part.often
		w.length += part.length
		switch {
		case !fixed:
			w.once += part.often
		case part.length > 0:
			widestFixed = max(widestFixed, part.once)
		case sub.Op == syntax.OpBeginText || sub.Op == syntax.OpEndText:
			anchors++
		default:
			w.once += part.once
			fixed = false
		}
	}
	w.once = max(w.once, widestFixed) + anchors
	if !fixed {
		w.length = 0
	}
	return w
}

// measureAlternatives returns an upper bound on the simultaneous match attempts in an alternation.
// Normally the attempts of the alternatives add up. They do not if the alternatives start with
// different characters, as in ab|cd, because only one can match the first character.
func measureAlternatives(parts []*syntax.Regexp) width {
	var w width
	literals := 0
	byFirst := map[rune]int{}
	widestByFirst := 0
	for i, sub := range parts {
		part := measure(sub)
		if first, ok := firstCharacter(sub); ok {
			literals++
			byFirst[first] += part.once
			widestByFirst = max(widestByFirst, byFirst[first])
		} else {
			w.once += part.once
		}
		w.often += part.often
		if i == 0 {
			w.length = part.length
		} else if part.length != w.length {
			w.length = 0
		}
	}
	w.once += max(literals, widestByFirst)
	return w
}

// firstCharacter returns the case-folded character that re starts with. ok is false if re does not
// start with a literal.
func firstCharacter(re *syntax.Regexp) (first rune, ok bool) {
	if re.Op == syntax.OpConcat {
		re = re.Sub[0]
	}
	if re.Op != syntax.OpLiteral {
		return 0, false
	}
	return unicode.ToLower(unicode.ToUpper(re.Rune[0])), true
}

func measureRepetition(part width, copies, optional int) width {
	all := copies*part.often + optional
	if part.length == 0 {
		return width{once: all, often: all}
	}
	if optional == 0 {
		return width{once: part.once, often: all, length: copies * part.length}
	}
	return width{once: part.once + 1, often: all}
}
