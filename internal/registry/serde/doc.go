// Package serde turns the keys and values of records into JSON and back, with the schemas of a registry.
//
// To decode, give Serde.Decode a Key or a Value. To encode, get a version from the client (Version, Named, Register or Lookup), and make
// an Encoder of it.
//
//	decode.go      from a record to JSON
//	encode.go      from JSON to a record
//	references.go  a schema with all that it refers to
//	rules.go       the rules of a schema, which are never executed
//	cache.go       the schemas that records have named, and the names that led to none
package serde
