// Package catalog tracks which segments are in the remote store. It encodes and decodes the records
// of __remote_log_metadata, and derives the same segments and states from them as Apache Kafka
// does. The package uses no clock, lock, goroutine or file.
//
// A [State] applies records in order. A [View] is an immutable snapshot of one partition's
// segments, which shares the nodes of a copy-on-write B+ tree with the State. The caller must
// serialize all calls on a State, but may share views between goroutines.
//
// Segments may overlap, and after an unclean election they may contain different records at the
// same offset. So a caller that reads or deletes records must select segments by the log's history
// of leader epochs ([Lineage]), and never by offset alone.
package catalog
