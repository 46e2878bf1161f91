package registrytest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// bindings maps placeholders such as <id1> and <guid1> to the JSON values that they have matched.
type bindings map[string]string

func (b bindings) expand(line string) string {
	for name, value := range b {
		line = strings.ReplaceAll(line, `"`+name+`"`, value)
		line = strings.ReplaceAll(line, name, strings.Trim(value, `"`))
	}
	return line
}

// matchBody reports whether a response body matches the JSON pattern want. An empty pattern matches
// any body. A JSON string also matches a body that is the same text without quotes.
func (b bindings) matchBody(want string, body []byte) bool {
	var wanted, got any
	if json.Unmarshal([]byte(want), &wanted) != nil {
		return want == ""
	}
	if text, ok := wanted.(string); ok && b.matchString(text, string(body)) {
		return true
	}
	return json.Unmarshal(body, &got) == nil && b.match(wanted, got)
}

func (b bindings) match(want, got any) bool {
	switch want := want.(type) {
	case string:
		return b.matchString(want, got)
	case []any:
		items, ok := got.([]any)
		return ok && slices.EqualFunc(want, items, b.match)
	case map[string]any:
		fields, ok := got.(map[string]any)
		for name, value := range want {
			field, exists := fields[name]
			if value == "<absent>" {
				ok = ok && !exists
			} else {
				ok = ok && exists && b.match(value, field)
			}
		}
		return ok
	}
	return want == got
}

func (b bindings) matchString(want string, got any) bool {
	switch {
	case want == "*":
		return got != nil && got != ""
	case strings.HasPrefix(want, "~"):
		text, _ := got.(string)
		return strings.Contains(text, want[1:])
	case strings.HasPrefix(want, "<id") || strings.HasPrefix(want, "<guid"):
		return b.bind(want, got)
	}
	return want == got
}

// bind matches a placeholder against a value. A placeholder must always match the same value, and
// two placeholders must not match the same value.
func (b bindings) bind(name string, got any) bool {
	encoded, _ := json.Marshal(got) // cannot fail, because got was decoded from JSON
	if value, ok := b[name]; ok {
		return value == string(encoded)
	}
	isNew := !slices.Contains(slices.Collect(maps.Values(b)), string(encoded))
	b[name] = string(encoded)
	return got != nil && isNew
}
