// Package registry is the schema registry. This package has only the types and errors that its parts share.
//
//	schema/       what the formats have in common, and their limits
//	avro/, protobuf/, jsonschema/  parse, print, compare, decode and encode; formats/ chooses among them
//	jsontree/     JSON that keeps the order of its keys
//	subjects/     the state machine over the topic _schemas
//	decide/       the rules: from a state and a request to records
//	parsing/      limits and remembers the work of parsing and comparing
//	store/        reads that topic on every broker, and writes it
//	sequencer/    at the topic's leader: one writer at a time
//	rest/         Confluent's REST API
//	access/       logins, ACLs and the audit log
//	service/      the settings and the port
//	framing/      how a record names its schema
//	validate/     refuses records whose schema is not registered
//	lru/          a cache with a limit on its size
//	usage/        tells from the metadata whether the topic is in use
//	registrytest/ a registry in memory, and scenarios for any registry
//	client/, serde/  for tools and the console: a client of any registry, and records through it
//
//	caller.go     who may do what
//	errors.go     why the state cannot be read or written
//
// # How a schema is registered
//
//  1. registry/access logs the request in, and registry/rest finds its route.
//  2. registry/store reads _schemas from its leader up to the end, into registry/subjects, and returns an immutable state.
//  3. registry/decide has the schema parsed and compared, and returns records with the next id and version.
//  4. registry/sequencer at the leader appends them only in that leader epoch and at that offset. Otherwise the broker decides
//     again (decision 34).
package registry
