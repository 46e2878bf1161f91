// Package avro is the format AVRO of the registry. It accepts, prints and compares schemas as Apache Avro 1.12 for Java does, because
// Confluent's ids and verdicts rest on that library.
//
// Named types make a schema a graph, which may have cycles and may be far deeper than its text. So every walk has a limit of its own on
// depth, and either visits a named type once or counts its work.
//
//	avro.go       Parse, and the texts of a schema
//	node.go       the graph of types
//	name.go       names and namespaces
//	parse.go      from JSON to the graph
//	named.go      definitions of named types, and references to them
//	field.go      the fields of records
//	defaults.go   which defaults are valid
//	print.go      from the graph to JSON
//	normalize.go  what normalize=true changes, and what a lookup overlooks
//	compare.go    whether one schema reads the data of another
//	tags.go       confluent:tags
//	decode.go     from data to JSON
//	encode.go     from JSON to data
//	misfit.go     errors that name a field
package avro
