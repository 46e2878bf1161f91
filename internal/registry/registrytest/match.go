package registrytest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// bindings has the JSON for which <id1>, <guid1> and so on stand.
type bindings map[string]string

func (b bindings) expand(line string) string {
	for name, value := range b {
		line = strings.ReplaceAll(line, `"`+name+`"`, value)
		line = strings.ReplaceAll(line, name, strings.Trim(value, `"`))
	}
	return line
}

// matchBody accepts any body if want is empty. An expected string also matches a body that is its bare text.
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

// bind holds that one name always stands for one value, and two names never do.
func (b bindings) bind(name string, got any) bool {
	encoded, _ := json.Marshal(got) // It was just decoded.
	if value, ok := b[name]; ok {
		return value == string(encoded)
	}
	isNew := !slices.Contains(slices.Collect(maps.Values(b)), string(encoded))
	b[name] = string(encoded)
	return got != nil && isNew
}
