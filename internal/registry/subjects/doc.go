// Package subjects is the state machine over the topic _schemas. It reads the records of Confluent's registry, Karapace and Redpanda, and
// writes those of Confluent's. It parses no schema; package decide does.
//
// Two things hold after every Decision. The log gives the same State however it is compacted. And every id that was ever seen is either in
// use or retired by a record, so that it is never given to another schema. There is one exception. If another writer gives an id to a
// second schema, and the log is compacted before the next Decision, a new reader may choose the other of the two.
//
//	names.go     subjects and contexts
//	schema.go    what an id stands for, and its guid
//	metadata.go, rules.go, config.go  what users attach to schemas and subjects
//	key.go, value.go  the bytes of records
//	unquote.go   the fast way through the text of a schema
//	machine.go   applies records, and remembers their keys
//	index.go     adds and removes versions, and retires ids
//	state.go     a snapshot, with its configs and modes
//	versions.go  questions by subject
//	ids.go       questions by id, guid and reference
//	lost_ids.go  keeps the ids of lost schemas from being given again
//	batch.go     turns changes into records
//	table.go     the sorted map that all of this is made of
package subjects
