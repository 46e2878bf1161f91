// Package subjects is the state machine of the topic _schemas. A [Machine] applies records and
// produces immutable [State] snapshots, and a [Batch] turns changes into records. The package reads
// the record formats of Confluent's registry, Karapace and Redpanda, and writes Confluent's. It
// does not parse schemas.
//
// # Vocabulary
//
// A scope is a subject or a context. A version is live unless it is soft-deleted. An id is retired
// if it must not be assigned again although no version uses it. An entry is what a record key
// identifies, such as one version or one config. Registries spell the key of an entry differently,
// and Confluent's spelling is called the standard key. An entry is unsettled if compaction could
// change its value for a new reader.
//
// # Invariants
//
// After every [Decision], replaying the log gives the same State however the log is compacted. And
// every id that was ever seen is either in use or retired by a record, so it is never assigned to
// another schema. If other writers have broken these invariants, the next Decision restores them
// first; see [State.Repairs].
//
// There is one exception. If another writer assigns an id to a second schema, and the log is
// compacted before the next Decision, a new reader may resolve the id to the second schema.
package subjects
