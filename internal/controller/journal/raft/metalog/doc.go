// Package metalog stores the metadata log on disk: the directory __cluster_metadata-0, in the
// format of Apache Kafka, with its segments, its snapshots and the file quorum-state. It contains
// no consensus; package raft decides what is appended, truncated and committed.
//
// A running node uses a [Log]. Functions such as [Format], [Inspect] and [Rebuild] work on the
// directory of a node that is stopped or has not opened its log yet.
//
// # Vocabulary
//
//   - An entry is one record batch. Offsets count records and are the same on every node. Raft
//     indexes count entries and may differ between nodes.
//   - An end is the offset after the last record of a batch, snapshot or log.
//   - The table is the in-memory list of the entries after the newest snapshot.
//   - A checkpoint is a snapshot file, named after Kafka's suffix for these files.
//   - A history is a sequence of committed batches. A cluster has only one history, unless
//     controllers are reformatted or restored from a backup. See [BatchID].
//   - To set a log aside is to copy or move it to a directory that no node opens or deletes, so
//     that an operator can still recover its records.
//
// # Invariants
//
// The table starts at the end of the newest snapshot and has no gaps, and its epochs never
// decrease. Every entry that a caller can see has been synced. A crash at any point leaves files
// that [Open] accepts. Open removes a torn write at the end of the log, but returns
// journal.ErrCorrupt for other damage, because the damaged records may have been acknowledged.
//
// # Duties of the caller
//
// One goroutine owns a Log. Other goroutines may call only Fetch, OlderBatch and ReadSnapshot. The
// Log does not know what is committed, so the owner must never truncate committed entries or
// snapshot uncommitted entries. If Append, Truncate or Replace fails, the table may disagree with
// the files, and the owner must close the Log and open it again.
package metalog
