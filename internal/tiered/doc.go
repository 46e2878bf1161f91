// Package tiered has what the parts of tiered storage share: partitions, remote segments, and their view of a log.
//
//	segment.go  a remote segment and its states
//	log.go      a log as these parts see it
//
// # How a segment is copied, read and deleted
//
//  1. tiered/tasks at the leader finds a segment that is sealed and committed, and asks tiered/owner whether this cluster may
//     write.
//  2. It records the try in __remote_log_metadata, has tiered/layout upload three objects, and records that the copy is finished.
//  3. tiered/feed reads that topic on every broker into tiered/catalog. Each replica learns from there how far its log is copied,
//     and only then may local retention delete.
//  4. A read below the local start goes to tiered/reader, and never waits. If the cache lacks the records, their download becomes
//     one more event of the long poll.
//  5. The leader raises the log start, records that a deletion has begun, and deletes the objects. Any broker can go on after any
//     step (decision 33).
package tiered
