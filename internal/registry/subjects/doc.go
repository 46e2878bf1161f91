// Package subjects is the state machine of the topic _schemas. A [Machine] applies records and
// produces immutable [State] snapshots, and a [Batch] turns changes into records. The package reads
// the record formats of Confluent's registry, Karapace and Redpanda, and writes Confluent's. It
// does not parse schemas.
//
// # Vocabulary
//
//   - A scope is a subject or a context.
//   - A version is live unless it is soft-deleted.
//   - A schema id is retired if no version uses it, but it must not be assigned again.
//   - An entry is what a record key identifies, such as one version or one config.
//   - The standard key of an entry is the key that Confluent's registry writes. Other registries
//     encode the same key with different bytes.
//   - An entry is unsettled if a replay of the topic could give it another value after compaction.
//   - A [Decision] is the batch of records that a request appends to the topic.
//
// # Invariants
//
// After every Decision, replaying the log gives the same State, no matter how the log is compacted.
// And every id that was ever seen is either in use or retired by a record, so it is never assigned
// to another schema. If other writers have broken these invariants, the next Decision restores them
// first; see [State.Repairs].
//
// There is one exception. If another writer assigns an id to a second schema, and the log is
// compacted before the next Decision, a new reader may resolve the id to the second schema.
package subjects
