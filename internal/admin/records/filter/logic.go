package filter

// truth is ordered so that && is the minimum, || the maximum, and ! the negative.
type truth int8

const (
	no      truth = -1
	unknown truth = 0
	yes     truth = 1
)

type condition func(*subject) truth

func not(c condition) condition {
	return func(s *subject) truth { return -c(s) }
}

func and(left, right condition) condition {
	return func(s *subject) truth {
		first := left(s)
		if first == no {
			return no
		}
		return min(first, right(s))
	}
}

func or(left, right condition) condition { return not(and(not(left), not(right))) }

// quantifiers compute their results from the number of elements that match, and the number of all.
var quantifiers = map[string]func(matches, all int) any{
	"any":   func(matches, _ int) any { return matches > 0 },
	"none":  func(matches, _ int) any { return matches == 0 },
	"one":   func(matches, _ int) any { return matches == 1 },
	"all":   func(matches, all int) any { return matches == all },
	"count": func(matches, _ int) any { return matches },
}

// quantify tests each element of a list. Like a record, an element that lacks a field does not
// match.
func quantify(result func(matches, all int) any, list operand, test condition) operand {
	return func(s *subject) (any, bool) {
		value, _ := list(s)
		items, isList := value.([]any)
		outer := s.item
		matches := 0
		for i := 0; i < len(items) && s.pay(stepsPerValue); i++ {
			s.item = items[i]
			if test(s) == yes {
				matches++
			}
		}
		s.item = outer
		return result(matches, len(items)), isList
	}
}
