// Package serde converts the keys and values of records to JSON and back, using the schemas of a
// registry.
//
// To decode, pass the result of [Key] or [Value] to [Serde.Decode]. To encode, get a version from
// the client (Version, Named, Register or Lookup), and pass it to [Serde.Encoder].
//
// The rules of a schema, such as field encryption, are never executed. Schemas whose data cannot be
// read or written correctly without their rules are refused.
package serde
