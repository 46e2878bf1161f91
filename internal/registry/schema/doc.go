// Package schema defines the interface and the limits that the three schema formats share. The
// packages avro, protobuf and jsonschema implement [Parsed], and package formats chooses among
// them.
//
// Schemas are untrusted input that is processed inside a broker, so all work on them is bounded. A
// [Meter] limits the memory of parsing, in parts, and a [Budget] limits the work of a request, in
// steps. Both count work instead of time, so that the result does not depend on the load.
package schema
