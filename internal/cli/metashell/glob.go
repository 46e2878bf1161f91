package metashell

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// match is a node that a glob has matched, together with the elements of its path.
type match struct {
	node
	names []string
}

func absolutePath(names []string) string { return "/" + strings.Join(names, "/") }

// resolve returns the nodes that a path with wildcards names, in order.
func (s *shell) resolve(target string) []match {
	if !path.IsAbs(target) {
		target = absolutePath(s.workingDir) + "/" + target
	}
	matches := []match{{node: s.root}}
	for _, component := range strings.FieldsFunc(path.Clean(target), func(r rune) bool { return r == '/' }) {
		pattern := compileGlob(component)
		var below []match
		for _, parent := range matches {
			for name, child := range parent.children() {
				if name == component || pattern != nil && pattern.MatchString(name) {
					below = append(below, match{child, append(slices.Clip(parent.names), name)})
				}
			}
		}
		matches = below
	}
	return matches
}

// compileGlob converts a glob with *, ? and {a,b} to a regular expression. A backslash escapes the
// next character. It returns nil for an invalid glob, which the caller then matches literally.
func compileGlob(glob string) *regexp.Regexp {
	var expression strings.Builder
	var escaped, inGroup bool
	for _, r := range glob {
		part := regexp.QuoteMeta(string(r))
		switch {
		case escaped:
			escaped = false
		case r == '\\':
			escaped = true
			part = ""
		case r == '*':
			part = ".*"
		case r == '?':
			part = "."
		case r == '{':
			inGroup = true
			part = "("
		case r == ',' && inGroup:
			part = "|"
		case r == '}' && inGroup:
			inGroup = false
			part = ")"
		}
		expression.WriteString(part)
	}
	pattern, err := regexp.Compile("(?s)^" + expression.String() + "$")
	if err != nil {
		return nil
	}
	return pattern
}
