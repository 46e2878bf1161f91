// Package logfile defines the names and formats of the files in a log directory: indexes, producer
// snapshots, checkpoints, meta.properties and the like. It also reads partition directories that
// are not open; see [Inspect] and [ListSetAside].
//
// The formats are Apache Kafka's, so either broker can start on the other's directories. Files
// whose names contain "gregor" are additions that Kafka ignores. Kafka or an older release may have
// run since such a file was written, so its reader must expect it to be missing or stale.
//
// Decoders accept arbitrary bytes, and report invalid content as record.ErrCorrupt. Their path
// argument is used only in that error. Nothing in this package takes a lock: packages log and
// logdirs decide when, and in which order, the files are written.
//
// A partition directory is "retired" when it is renamed to TOPIC-PARTITION.ID-delete or -stray. A
// -stray directory is "set aside": its records are kept, but not served.
package logfile
