// Package backup groups the parts of gregor backup, which saves a running cluster in an object
// store and brings it back. docs/decisions/0051-one-backup.md has the reasons.
//
//   - archive is the format of the store: generations, and the pieces of logs that they share.
//   - create adds a generation. It is a client of any cluster with Kafka's protocol.
//   - auto makes the brokers of a gregor cluster add generations by themselves.
//   - restore fills topics of a gregor cluster from a generation, with the same offsets.
//   - upkeep verifies an archive, and prunes it.
//
// # Invariants
//
//   - A generation is written last, after a listing has shown all its pieces.
//   - No object is ever changed, and only a prune deletes one.
//   - The listing is the only state. So any command may be killed at any time, and needs no lock.
package backup
