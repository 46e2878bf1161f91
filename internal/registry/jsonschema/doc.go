// Package jsonschema is the registry's format JSON: drafts 4, 6, 7 (the default), 2019-09 and 2020-12 of JSON Schema.
//
// A text becomes a graph of nodes, which serves both to compare schemas and to validate documents. The package has no code that opens
// a file or a connection, so a $ref finds only the text and its imports. All work is taken from a schema.Budget.
//
// The validator santhosh-tekuri/jsonschema is used only in tests, as the reference. It compiles its metaschemas at every start of a
// program, and its work cannot be limited.
//
//	schema.go            Parse, the texts, Encode and Decode
//	node.go              the graph
//	draft.go             the drafts and their keywords
//	compile.go           from JSON to nodes
//	compile_types.go     the keywords of numbers, strings, arrays and objects
//	keywords.go          the values that keywords may have
//	refs.go              $id, $anchor and $ref
//	pointer.go           JSON pointers
//	decimal.go           exact numbers of any size, and equality of values
//	pattern.go           regular expressions, and what they cost
//	compare.go           what compatible means; cycles and sentences
//	compare_combined.go  allOf, anyOf, oneOf and if
//	matching.go          pairs the parts of two combinations
//	compare_scalar.go    numbers, strings and enums
//	compare_object.go    objects
//	compare_array.go     arrays
//	compare_rest.go      additional and unevaluated properties and items
//	validate.go          whether a document fits
//	validate_types.go    the same for the keywords of each type
//	tags.go              confluent:tags
package jsonschema
