package jsonschema

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

type object = map[string]any

// generator builds schemas and documents from a small set of names and values, so that documents
// often match schemas.
type generator struct {
	*rand.Rand
	modern bool // generate JSON Schema 2020-12 instead of draft 7
}

var keywordsByType = map[string][]string{
	"null":    {"default"},
	"boolean": {"default"},
	"integer": {"minimum", "maximum", "multipleOf", "default"},
	"number":  {"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"},
	"string":  {"minLength", "maxLength", "pattern", "enum", "default"},
	"array": {"items", "items", "prefixItems", "additionalItems", "unevaluatedItems", "minItems", "maxItems", "uniqueItems", "contains",
		"minContains", "maxContains"},
	"object": {"properties", "properties", "properties", "required", "additionalProperties", "additionalProperties", "patternProperties",
		"unevaluatedProperties", "minProperties", "maxProperties", "propertyNames",
		"dependencies", "dependentRequired", "dependentSchemas"},
	"": {"type", "enum", "const", "allOf", "anyOf", "oneOf", "not", "if", "properties"},
}

func pick[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g generator) name() string { return pick(g, "a", "b", "ab", "c") }

func (g generator) pattern() string { return pick(g, "^a", "^b", "b$", "^.$") }

func (g generator) typeName() string {
	return pick(g, "null", "boolean", "integer", "number", "string", "string", "array", "array", "object", "object", "object")
}

// some calls next one to three times, and returns the distinct results.
func (g generator) some(next func() any) []any {
	var list []any
	for range 1 + g.IntN(3) {
		v := next()
		if !slices.ContainsFunc(list, func(other any) bool { return toJSON(other) == toJSON(v) }) {
			list = append(list, v)
		}
	}
	return list
}

func (g generator) named(name func() string, next func() any) object {
	o := object{}
	for range 1 + g.IntN(2) {
		o[name()] = next()
	}
	return o
}

func (g generator) root() object {
	s := g.schema(2)
	s["$schema"] = "http://json-schema.org/draft-07/schema#"
	if g.modern {
		s["$schema"] = "https://json-schema.org/draft/2020-12/schema"
		if g.IntN(4) == 0 {
			s[pick(g, "unevaluatedProperties", "unevaluatedItems")] = false
			g.set(s, pick(g, "allOf", "anyOf", "oneOf", "if"), 2)
		}
	}
	if strings.Contains(toJSON(s), "$ref") {
		s["definitions"] = object{"d": g.schema(1)}
	} else {
		s["definitions"] = object{"d": true}
	}
	return s
}

func (g generator) schema(depth int) object {
	s := object{}
	if g.IntN(4) > 0 {
		s["type"] = g.typeName()
	}
	for range g.IntN(2+max(depth, -1)) + max(depth, 0)/2 {
		g.addKeyword(s, depth)
	}
	return s
}

// childSchema returns a schema for a property or an array item. The generator uses $ref only here,
// so that a recursive schema always descends into the document.
func (g generator) childSchema(depth int) any {
	switch g.IntN(8) {
	case 0:
		return object{"$ref": "#/definitions/d"}
	case 1:
		return g.IntN(2) == 0
	}
	return g.schema(depth)
}

func (g generator) addKeyword(s object, depth int) {
	typeName, _ := s["type"].(string)
	if g.IntN(8) == 0 {
		typeName = pick(g, "", "", g.typeName())
	}
	g.set(s, pick(g, keywordsByType[typeName]...), depth)
}

func (g generator) set(s object, keyword string, depth int) {
	part := func() any { return g.schema(depth - 1) }
	child := func() any { return g.childSchema(depth - 1) }
	names := func() any { return g.some(func() any { return g.name() }) }
	switch keyword {
	case "$schema", "$ref", "definitions":
	case "type":
		s[keyword] = pick[any](g, g.typeName(), g.some(func() any { return g.typeName() }))
	case "const", "default":
		s[keyword] = g.value(g.typeName(), 0)
	case "enum":
		s[keyword] = g.some(func() any { return g.value(pick(g, "string", "string", g.typeName()), 0) })
	case "multipleOf":
		s[keyword] = pick(g, 0.5, 1, 2, 3, 4)
	case "pattern":
		s[keyword] = g.pattern()
	case "uniqueItems":
		s[keyword] = g.IntN(2) == 0
	case "required":
		s[keyword] = names()
	case "allOf", "anyOf", "oneOf":
		s[keyword] = g.some(part)
	case "if":
		s[keyword] = part()
		s[pick(g, "then", "else")] = part()
	case "not", "then", "else", "propertyNames":
		s[keyword] = part()
	case "items", "contains":
		s[keyword] = child()
	case "prefixItems":
		if !g.modern {
			keyword = "items"
		}
		s[keyword] = g.some(child)
	case "additionalItems", "additionalProperties", "unevaluatedItems", "unevaluatedProperties":
		s[keyword] = pick[any](g, false, child())
	case "properties":
		s[keyword] = g.named(g.name, child)
	case "patternProperties":
		s[keyword] = g.named(g.pattern, child)
	case "dependencies":
		if !g.modern {
			s[keyword] = g.named(g.name, pick(g, names, part))
		}
	case "dependentRequired":
		s[keyword] = g.named(g.name, names)
	case "dependentSchemas":
		s[keyword] = g.named(g.name, part)
	default:
		s[keyword] = g.IntN(4)
	}
}

// pair returns a random schema and a slightly changed copy of it.
func (g generator) pair() (before, after object) {
	before = g.root()
	after = clone(before)
	for toJSON(after) == toJSON(before) || g.IntN(4) == 0 {
		var all []object
		eachSchema(after, func(object, string) bool { return true }, func(s object) { all = append(all, s) })
		g.mutate(pick(g, all...))
	}
	return before, after
}

func (g generator) mutate(s object) {
	keyword := pick(g, append(sortedKeys(s), "definitions")...)
	list, _ := s[keyword].([]any)
	members, _ := s[keyword].(object)
	switch choice := g.IntN(4); {
	case keyword == "$ref":
		delete(s, keyword)
	case s["$ref"] != nil:
	case choice == 0 && s["$schema"] == nil && g.IntN(2) == 0:
		inner := maps.Clone(s)
		clear(s)
		s[pick(g, "allOf", "anyOf", "oneOf")] = []any{inner, g.schema(0)}[:1+g.IntN(2)]
	case keyword == "$schema" || keyword == "definitions":
		g.addKeyword(s, 1)
	case choice < 2 && len(list) > 1:
		i := g.IntN(len(list))
		s[keyword] = slices.Delete(list, i, i+1)
	case choice < 2 && len(members) > 0:
		delete(members, pick(g, sortedKeys(members)...))
	case choice == 2:
		delete(s, keyword)
	default:
		g.set(s, keyword, 1)
	}
}

// eachSchema visits a schema after its subschemas. It skips the subschemas of keywords for which
// enter returns false.
func eachSchema(v any, enter func(s object, keyword string) bool, visit func(object)) {
	list, _ := v.([]any)
	for _, item := range list {
		eachSchema(item, enter, visit)
	}
	s, ok := v.(object)
	if !ok {
		return
	}
	for _, keyword := range sortedKeys(s) {
		if !enter(s, keyword) {
			continue
		}
		switch keyword {
		case "const", "default", "enum", "dependentRequired":
		case "properties", "patternProperties", "definitions", "dependencies", "dependentSchemas":
			members := s[keyword].(object)
			for _, name := range sortedKeys(members) {
				eachSchema(members[name], enter, visit)
			}
		default:
			eachSchema(s[keyword], enter, visit)
		}
	}
	visit(s)
}

func (g generator) value(typeName string, depth int) any {
	return g.document(object{"type": typeName}, depth)
}

// document generates a random JSON value. It loosely follows the schema in hints, so that the value
// is often valid under that schema.
func (g generator) document(hints any, depth int) any {
	s, _ := hints.(object)
	if values, ok := s["enum"].([]any); ok && g.IntN(4) > 0 {
		return pick(g, values...)
	}
	if parts, ok := s[pick(g, "allOf", "anyOf", "oneOf")].([]any); ok {
		return g.document(pick(g, parts...), depth)
	}
	typeName, ok := s["type"].(string)
	if !ok || g.IntN(10) == 0 {
		typeName = g.typeName()
	}
	switch typeName {
	case "boolean":
		return g.IntN(2) == 0
	case "integer":
		return g.IntN(6) - 1
	case "number":
		return float64(g.IntN(12)-2) / 2
	case "string":
		return pick(g, "", "a", "b", "ab", "bäb", "abcd")
	case "array":
		items := []any{}
		for range g.IntN(2 + depth) {
			items = append(items, g.document(s["items"], depth-1))
		}
		return items
	case "object":
		properties, _ := s["properties"].(object)
		members := object{}
		for range g.IntN(2 + depth) {
			name := pick(g, append(sortedKeys(properties), g.name(), g.name())...)
			members[name] = g.document(properties[name], depth-1)
		}
		return members
	}
	return nil
}

func sortedKeys(o object) []string { return slices.Sorted(maps.Keys(o)) }

func toJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func clone(s object) (copied object) {
	if err := json.Unmarshal([]byte(toJSON(s)), &copied); err != nil {
		panic(err)
	}
	return copied
}
