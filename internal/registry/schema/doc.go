// Package schema is what the three formats of the registry have in common. The packages avro, protobuf and jsonschema implement it, and
// package formats chooses among them.
//
//	schema.go  a schema before and after parsing
//	limits.go  how large a schema may be, and how much work it may cause
//	meter.go   counts what parsing costs
package schema
