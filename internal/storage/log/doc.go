// Package log stores the records of one partition in Apache Kafka's files: segments with their
// offset, time and transaction indexes, producer snapshots, and leader epochs. Package logfile
// defines the formats, and package logdirs owns all logs of a node. Start reading at [Log],
// Log.write and Log.recover.
//
// The caller is the replica. It decides who may append, moves the high watermark, and supplies the
// topic's settings; until it has done so, nothing is deleted or compacted (see
// [Config.Provisional]). Any goroutine may read and append. Appends exclude each other, but do not
// block reads of verified records. The caller must close every [Slice], because a Slice keeps its
// file open, even a deleted file.
//
// # Durability
//
// An append that has returned survives the end of the process. After a power failure, the log
// contains all records that a flush has covered (flush.messages, flush.ms, [Log.Flush]), followed
// by a prefix of the later records. Apache Kafka guarantees the same, and relies on other replicas
// for the rest.
//
// An append that was interrupted, or that failed with a disk error, may or may not be in the log
// after a restart. The producer retries it, and an idempotent producer gets the original offsets.
// An interrupted truncation may have to be repeated. The first recovery is final: a later power
// failure does not bring back the records that it removed.
//
// Batches that this process has not written are verified before they are served. Records that may
// be the last copy of committed data are never erased by [Log.TruncateAndKeep]; they are set aside.
//
// # Vocabulary
//
//   - The recovery point is the offset below which all records are durable. Recovery after a crash
//     reads the segments from there on.
//   - The active segment is the last segment, and receives the appends. All other segments are
//     sealed.
//   - A torn write is a batch above the recovery point that a crash cut off; recovery removes it.
//     Any other invalid batch is damage, which is never served, and is repaired from another
//     replica.
//   - A gap is a range of offsets without records, as compaction leaves it. A hole is a range whose
//     segments an operator has removed; a follower fetches it again into a temporary log, the
//     patch.
//   - To set records aside is to move them to a directory named -stray, where they are kept but not
//     served.
//   - The remote part is the range from the log start offset to the first local segment, which only
//     tiered storage has. The remote note is the file that records this range.
//   - A sweep closes the files and releases the indexes of idle segments.
package log
