// Package console implements kafka-console-producer, kafka-console-consumer and
// kafka-console-share-consumer, and Confluent's variants for Avro, Protobuf and JSON Schema (see
// [Format]).
//
// The producer turns input lines into records with a recordReader, and the consumers print records
// with a formatter. Users select both by Java class name, which the package maps to built-in
// implementations.
//
// The consumers commit or acknowledge a record only after its output has been flushed. A closed
// pipe or a full disk therefore never makes the group skip a record.
package console
