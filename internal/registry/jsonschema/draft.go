package jsonschema

import (
	"strings"

	"gregor/internal/registry/jsontree"
)

type draft uint8

const (
	draft4 draft = iota
	draft6
	draft7
	draft2020 // also used for draft 2019-09, as in Confluent's registry
)

// draftOf returns the JSON Schema version that root declares in $schema. If $schema is missing or
// unknown, it returns the given default.
func draftOf(root *jsontree.Value, otherwise draft) draft {
	if d, ok := draftAt(textOf(root, "$schema")); ok {
		return d
	}
	return otherwise
}

// draftAt returns the draft whose metaschema has the given URI.
func draftAt(address string) (draft, bool) {
	switch strings.Replace(strings.TrimSuffix(address, "#"), "https:", "http:", 1) {
	case "http://json-schema.org/draft-04/schema", "http://json-schema.org/schema":
		return draft4, true
	case "http://json-schema.org/draft-06/schema":
		return draft6, true
	case "http://json-schema.org/draft-07/schema":
		return draft7, true
	case "http://json-schema.org/draft/2019-09/schema", "http://json-schema.org/draft/2020-12/schema":
		return draft2020, true
	}
	return 0, false
}

// knows reports whether a JSON Schema keyword exists in draft d.
func (d draft) knows(keyword string) bool {
	switch keyword {
	case "const", "contains", "propertyNames":
		return d >= draft6
	case "if", "then", "else", "readOnly", "writeOnly":
		return d >= draft7
	case "additionalItems", "dependencies":
		return d < draft2020
	case "$defs", "$dynamicRef", "$recursiveRef", "deprecated", "prefixItems", "minContains", "maxContains", "unevaluatedItems",
		"dependentRequired", "dependentSchemas", "unevaluatedProperties":
		return d == draft2020
	}
	return true
}

func (d draft) idKeyword() string {
	if d == draft4 {
		return "id"
	}
	return "$id"
}

// typeOf returns the JSON type that a keyword constrains, or false if the keyword is not specific
// to one type.
func (d draft) typeOf(keyword string) (kind, bool) {
	switch keyword {
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf":
		return kindNumber, true
	case "minLength", "maxLength", "pattern":
		return kindString, true
	case "format":
		return kindString, d < draft2020
	case "items", "prefixItems", "additionalItems", "unevaluatedItems", "minItems", "maxItems", "uniqueItems", "contains":
		return kindArray, d.knows(keyword)
	case "properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "required", "minProperties",
		"maxProperties", "propertyNames", "dependencies", "dependentRequired", "dependentSchemas":
		return kindObject, d.knows(keyword)
	}
	return 0, false
}
