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

// pathTo searches a tree for a value. An error needs one path, so nothing keeps them for all values.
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

// pointer writes a path for a message, which leaves out the middle of a long path and the end of a long name.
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
