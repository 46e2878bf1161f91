// Package scan reads the records of one topic as an ordinary client, from gregor or Apache Kafka.
// It joins no group, and creates no topic.
//
// [Open] looks the topic up, and [Topic.Ranges] fixes the offsets to read. [Topic.Forward] and
// [Topic.Backward] merge the partitions by time, [Topic.Batches] does not decode them, and
// [Topic.Follow] waits for new records. The records of one partition always keep the order of their
// offsets, even if their timestamps are out of order.
//
// A scan never leaves out a record in silence: it either fails, or tells [Options.Skip].
//
// A merge needs the next record of every partition, so each partition has a cursor with a share of
// the memory. A cursor that is above its share while memory is short forgets its records, except
// for the next timestamp, and fetches them again when their turn has come.
//
// All callbacks run on the caller's goroutine. A [Topic] is not safe for concurrent use.
package scan
