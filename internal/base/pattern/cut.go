package pattern

import "strings"

// Cut is like [strings.Cut] for the text of an expression. It ignores a separator that is escaped,
// or that lies in parentheses, in a character class or in a repetition such as {1,3}.
func Cut(text, separator string) (before, after string, found bool) {
	o := &outliner{rest: text, groups: make([]openGroup, 1)}
	for o.rest != "" {
		before = text[:len(text)-len(o.rest)]
		switch {
		case len(o.groups) == 1 && o.skip(separator):
			return before, o.rest, true
		case o.skip("{"):
			if rest := strings.TrimLeft(o.rest, "0123456789"); rest != o.rest {
				o.rest = strings.TrimPrefix(rest, ",")
			}
		default:
			o.readElement()
		}
	}
	return text, "", false
}
