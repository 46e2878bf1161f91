package jsonschema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/registry/jsontree"
)

// follow returns the value at a JSON pointer (RFC 6901), or nil.
func follow(v *jsontree.Value, pointer string) *jsontree.Value {
	tokens := strings.Split(pointer, "/")
	if tokens[0] != "" {
		return nil
	}
	for _, token := range tokens[1:] {
		i, err := strconv.Atoi(token)
		if err == nil && v.Is(jsontree.Array) && i >= 0 && i < len(v.Items) {
			v = v.Items[i]
		} else {
			v = v.Get(strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~"))
		}
	}
	return v
}

// pathTo searches the tree below root for a value, and returns its path. Values do not store their
// paths, because only error messages need them.
func pathTo(wanted, root *jsontree.Value) (path []string, found bool) {
	for i, item := range root.Items {
		if below, ok := pathTo(wanted, item); ok {
			return slices.Insert(below, 0, strconv.Itoa(i)), true
		}
	}
	for _, m := range root.Members {
		if below, ok := pathTo(wanted, m.Value); ok {
			return slices.Insert(below, 0, m.Key), true
		}
	}
	return nil, wanted == root
}

// pointer formats a path as a JSON pointer for a message. It abbreviates long paths and long names.
func pointer(path []string) string {
	const shownAtEachEnd = 20
	if len(path) > 2*shownAtEachEnd {
		path = slices.Concat(path[:shownAtEachEnd], []string{"..."}, path[len(path)-shownAtEachEnd:])
	}
	escape := strings.NewReplacer("~", "~0", "/", "~1")
	tokens := make([]string, len(path))
	for i, name := range path {
		tokens[i] = escape.Replace(fmt.Sprintf("%.200s", name))
	}
	return "#/" + strings.Join(tokens, "/")
}
