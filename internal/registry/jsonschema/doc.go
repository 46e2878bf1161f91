// Package jsonschema implements the registry's schema type JSON, for the drafts 4, 6, 7 (the
// default), 2019-09 and 2020-12 of JSON Schema.
//
// A schema is compiled into a graph of nodes, which is used both to compare schemas and to validate
// documents. The package never opens a file or a connection, so a $ref can refer only to the schema
// and its imports. All work is charged to a schema.Budget.
//
// A combination is an allOf, anyOf or oneOf, and its subschemas are its parts. A reader schema
// covers a writer schema if it accepts every document that the writer accepts. Start reading at
// node.go and compare.go.
//
// The library santhosh-tekuri/jsonschema serves only as the reference in tests, because it compiles
// its metaschemas at every program start, and its work cannot be limited.
package jsonschema
