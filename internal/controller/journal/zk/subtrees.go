package zk

import (
	"path"
	"strings"
)

// subtrees is a set of znodes together with everything below them. The keys are their paths.
type subtrees map[string]bool

// nearest returns p or its closest ancestor that is in the set, or "" if there is none.
func (t subtrees) nearest(p string) string {
	for ; len(t) > 0 && len(p) > 1; p = path.Dir(p) {
		if t[p] {
			return p
		}
	}
	return ""
}

func (t subtrees) contains(p string) bool { return t.nearest(p) != "" }

// kindOf returns the first two elements of a path, such as /brokers/topics or /config/users.
func kindOf(p string) string { return firstNames(p, 2) }

// itemOf returns the first three elements of a path, which name one topic, user, client or broker.
// A shorter path is returned unchanged.
func itemOf(p string) string { return firstNames(p, 3) }

func firstNames(p string, count int) string {
	names := strings.Split(p, "/")[1:]
	return "/" + strings.Join(names[:min(count, len(names))], "/")
}
