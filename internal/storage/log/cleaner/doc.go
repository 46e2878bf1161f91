// Package cleaner decides which records compaction keeps. It tracks the latest offset of each key
// and the aborted transactions, and filters batches. It accesses no files: package log reads the
// segments, passes their batches to a [Filter] in order, and installs the result.
//
// The rules are those of Apache Kafka's log cleaner:
//
//   - A record is kept unless the [OffsetMap] has a later record with the same key.
//   - The records of an aborted transaction are removed.
//   - A tombstone, or the marker of a transaction with no records left, is kept until its delete
//     horizon has passed (KIP-534).
//   - The last batch of an active producer is kept, if necessary without records, to preserve its
//     sequence number.
//   - Offsets never change.
package cleaner
