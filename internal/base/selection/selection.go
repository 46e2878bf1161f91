package selection

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"gregor/internal/base/lists"
	"gregor/internal/base/pattern"
)

const (
	// All selects every name.
	All = ".*"
	// None selects no name, because nothing follows the end of a name.
	None = "$none"
)

// Selection is a set of names. The zero value has all names. It is safe for concurrent use.
type Selection struct {
	entries []string
	// excluded has expressions for the beginnings of the names that are left out.
	excluded []string
	// names has the entries that are no expressions, whose number thus has no limit.
	names map[string]bool
	// matchesExpression and isExcluded are nil if there is no such expression.
	matchesExpression, isExcluded func(name string) bool
}

// Parse reads the text of a selection. The empty text selects all names.
func Parse(text string) (Selection, error) {
	var exclusions []string
	for {
		rest, excludes := strings.CutPrefix(strings.TrimPrefix(strings.TrimSpace(text), "^"), "(?!")
		excluded, after, isClosed := pattern.Cut(rest, ")")
		if !excludes || !isClosed {
			break
		}
		exclusions = append(exclusions, excluded)
		text = after
	}
	entries := lists.Filter(split(text), func(entry string) bool { return entry != "" })
	return compile(entries, exclusions)
}

// split returns the entries of a list.
func split(list string) (entries []string) {
	for hasMore := true; hasMore; {
		var entry string
		entry, list, hasMore = pattern.Cut(list, ",")
		entries = append(entries, strings.TrimSpace(entry))
	}
	return entries
}

func compile(entries, excluded []string) (s Selection, err error) {
	s = Selection{entries: entries, excluded: excluded}
	s.names = lists.Set(s.Names())
	if expressions := slices.DeleteFunc(slices.Clone(entries), isName); len(expressions) > 0 {
		s.matchesExpression, err = matcher(alternation(expressions))
	}
	if len(excluded) > 0 && err == nil {
		s.isExcluded, err = matcher("(?:(?:" + strings.Join(excluded, ")|(?:") + ")).*")
	}
	return s, err
}

func matcher(text string) (func(string) bool, error) {
	expression, err := pattern.Parse("(?s)" + text) // The name of a group may have a line break.
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	compiled := sync.OnceValue(func() *pattern.Matcher { return expression.Compile().Matcher() })
	return func(name string) bool {
		mu.Lock()
		defer mu.Unlock()
		return compiled().Matches(name)
	}, nil
}

// alternation returns one expression for the names that match any of the entries.
func alternation(entries []string) string {
	parts := slices.Clone(entries)
	for i, entry := range entries {
		if isName(entry) {
			parts[i] = regexp.QuoteMeta(entry)
		} else if len(entries) > 1 && strings.Contains(entry, "(?") {
			parts[i] = "(?:" + entry + ")" // A flag such as (?i) ends with its entry.
		}
	}
	return strings.Join(parts, "|")
}

// wholeNames returns the exclusion of the names that match an entry.
func wholeNames(entry string) string {
	if isName(entry) {
		return regexp.QuoteMeta(entry) + "$"
	}
	return "(?:" + entry + ")$"
}

// isName reports whether an entry has only the characters of topic names. Its dots are then dots.
func isName(entry string) bool {
	return entry != "" && strings.Trim(entry, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == ""
}

// Matches reports whether a name is selected.
func (s Selection) Matches(name string) bool {
	isListed := len(s.entries) == 0 || s.names[name] || s.matchesExpression != nil && s.matchesExpression(name)
	return isListed && (s.isExcluded == nil || !s.isExcluded(name))
}

// Entries returns the names and expressions of the list, whatever is excluded.
func (s Selection) Entries() []string { return slices.Clone(s.entries) }

// IsOnlyNames reports whether the selection has neither expressions nor exclusions.
func (s Selection) IsOnlyNames() bool { return s.matchesExpression == nil && s.isExcluded == nil }

// Names returns the entries that are no expressions.
func (s Selection) Names() []string { return lists.Filter(s.entries, isName) }

// HasAll reports whether all names are selected, except for the excluded ones.
func (s Selection) HasAll() bool { return len(s.entries) == 0 || slices.Contains(s.entries, All) }

// IsNone reports whether the list is [None].
func (s Selection) IsNone() bool { return slices.Equal(s.entries, []string{None}) }

// String returns the text from which [Parse] makes the same selection.
func (s Selection) String() string { return s.exclusion() + strings.Join(s.entries, ", ") }

// Joined is like String, but joins the entries to one. A server that reads the text as one regular
// expression then selects the same names, or refuses the text if it excludes some.
func (s Selection) Joined() string {
	if len(s.entries) == 1 {
		return s.String()
	}
	return s.exclusion() + alternation(s.entries)
}

func (s Selection) exclusion() string {
	if len(s.excluded) == 0 {
		return ""
	}
	return "(?!" + strings.Join(s.excluded, ")(?!") + ")"
}

// Change returns s with the parts that another selection has. An exclusion alone is added to that
// of s, so that a name comes back only if the caller repeats the whole selection, or excludes
// [None].
func (s Selection) Change(other Selection) (Selection, error) {
	entries := s.entries
	if len(other.entries) > 0 {
		entries = other.entries
	}
	switch {
	case slices.Equal(other.excluded, []string{wholeNames(None)}):
		return compile(entries, nil)
	case len(other.entries) > 0 && len(other.excluded) > 0:
		return other, nil
	}
	return compile(entries, lists.Distinct(slices.Concat(s.excluded, other.excluded)))
}

// Unmatched returns the entries that select none of the names. Each is most likely a slip. [None]
// is never one, and [All] only if all names are excluded.
func (s Selection) Unmatched(names []string) []string {
	selected := lists.Filter(names, s.Matches)
	if s.HasAll() && len(selected) == 0 && len(names) > 0 {
		return []string{s.String()}
	}
	isSelected := lists.Set(selected)
	return lists.Filter(s.entries, func(entry string) bool {
		if isName(entry) {
			return !isSelected[entry]
		}
		matches, err := matcher(entry)
		return entry != All && entry != None && (err != nil || !slices.ContainsFunc(selected, matches))
	})
}

// CheckExclusions refuses an exclusion that matches none of the names. It is for commands that
// cannot be undone, where a slip would hit the very topic that the user wants to spare.
func (s Selection) CheckExclusions(names []string) error {
	for _, excluded := range s.excluded {
		alone, err := compile(nil, []string{excluded})
		if err != nil || !slices.ContainsFunc(names, alone.isExcluded) && excluded != wholeNames(None) {
			return fmt.Errorf("the exclusion %.200q matches no topic, so nothing was done. Correct it, or leave it out",
				strings.TrimSuffix(excluded, "$"))
		}
	}
	return nil
}

// NoMatch returns the error for the result of [Selection.Unmatched], or nil if that is empty. noun
// says what was looked for, as in "topic of the source".
func NoMatch(noun string, unmatched []string) error {
	if len(unmatched) == 0 {
		return nil
	}
	return fmt.Errorf("no %s matches %.200q. Each entry must match a whole name that is not excluded", noun, strings.Join(unmatched, ", "))
}
