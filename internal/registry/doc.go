// Package registry is the root of the schema registry, which serves Confluent's REST API from every
// broker and stores its data in the compacted topic _schemas. This package contains only the types
// and errors that the subpackages share. Start reading at subjects, store and rest.
//
// # Vocabulary
//
// A subject is a named sequence of versions, each of which has a schema. A context is a namespace
// of subjects. A schema has an id, which is unique within a context, and a guid, which is a hash of
// its content. Produced records contain only the id or the guid, so the central invariant is that
// an id is never assigned to a second schema: consumers would misread the older records.
//
// # How a schema is registered
//
// Package access authenticates the request, and package rest finds its route. Package store reads
// _schemas from its leader up to the end, applies the records to the state machine of package
// subjects, and returns an immutable state.
//
// Package decide checks the schema against that state, and returns records with the next id and
// version. It parses and compares schemas through package parsing, which bounds the work of the
// packages avro, protobuf and jsonschema. Package natural has the decimals and times of the first
// two.
//
// At the leader of the topic, package broker/sequencer appends the records only if the leader epoch
// and the end offset are still the same as when the state was read. Otherwise the broker reads and
// decides again (decision 34).
//
// Package standalone runs the same API and store as a process of its own.
//
// # Other users of schemas
//
// Package validate refuses produced records whose schema is not registered. The tools and the web
// console use the packages client and serde, which work with any registry.
package registry
