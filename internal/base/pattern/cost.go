package pattern

import (
	"regexp/syntax"
	"unicode"
)

// size returns about how many instructions a tree compiles to. Unless writtenOut is set, a counted repetition has its part once.
// The parser refuses trees of more than a few million instructions, so nothing here overflows.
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

// copies returns how often a counted repetition has its part when it is written out: x{2,4} is xx(x(x)?)?, and x{2,} is xx+.
func copies(re *syntax.Regexp) int { return max(re.Min, re.Max, 1) }

// optionalCopies returns how many of them have an operator.
func optionalCopies(re *syntax.Regexp) int {
	if re.Max < 0 {
		return 1
	}
	return re.Max - re.Min
}

// width says at how many places in a part of an expression a match can be at the same time, at most. That depends on what is before
// the part. After a fixed number of characters it is entered once. After a wildcard it may be entered again at each character, while
// the earlier attempts go on.
type width struct {
	once   int
	often  int
	length int // of all texts that the part matches; 0 if they differ or are empty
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
	return width{once: 1, often: 1} // it matches no character, as ^ and \b
}

// overlaps returns how many attempts at a literal can go on at the same time. Each began with the first character, within the text
// that the oldest has matched.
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

// measureSequence uses that a match is in only one of the first parts, as long as they have a fixed length.
func measureSequence(parts []*syntax.Regexp) width {
	var w width
	fixed := true // all parts so far
	widestFixed := 0
	anchors := 0 // many people put ^ and $ around each alternative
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

// measureAlternatives uses that of the alternatives that begin with a literal, only those with the same first character get beyond it.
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

// firstCharacter returns the character that a part begins with, the same for all its cases. ok is false unless that is a literal.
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
