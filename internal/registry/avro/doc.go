// Package avro implements the registry's schema type AVRO. It accepts, prints and compares schemas
// exactly as Apache Avro 1.12 for Java does, because Confluent's ids and compatibility results
// depend on that library. "Java" in the comments refers to that library.
//
// Named types turn a schema into a graph, which may have cycles and may be far deeper than its
// text. Every recursive walk of the graph therefore has its own depth limit, and either visits each
// named type once or charges its work to a schema.Budget.
//
// Data is converted to and from two kinds of JSON. Avro's JSON is what Confluent's tools use.
// Natural JSON differs in logical types (logical.go) and in unions (shape.go).
//
// Start reading at [Parse] and the type node.
package avro
