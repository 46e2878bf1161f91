// Package logdirs manages the log directories of a node (log.dirs) and the logs in them, like
// Apache Kafka's LogManager. It locks, formats and loads the directories; creates, moves and
// deletes logs; and runs the background work: flushes, checkpoints, retention, compaction, and the
// scrub, which checks stored segments for corruption. It reaches into a log only through
// [log.Maintenance] and the callbacks of [log.Options].
//
// Start reading at [Lock], [Locked.Open] and [Dirs.Close].
//
// # States of a partition
//
//   - An open log is returned by [Dirs.Get].
//   - A broken log is on disk, but could not be opened. Its files and checkpoint entries are kept.
//   - A missing log had records and is gone, although this node did not remove it.
//   - Copies are logs of one partition in several directories. [Dirs.Select] chooses among them.
//   - A future log is the unfinished copy of a log that is moving to another directory.
//   - A stray log is not assigned to this node by the metadata. It is set aside: renamed, kept, and
//     not served. It is restored if the metadata names its topic id again.
//
// # Invariants
//
// The process may be killed at any point of a start or a stop. That is safe because no file
// describes data as durable too early:
//   - A checkpointed recovery point never exceeds the log's actual recovery point.
//   - The clean shutdown marker is written after all other files are synced.
//   - The id of the machine's current boot is written to the lock file only after all logs are
//     recovered.
//
// An operator may have removed, copied or restored files while the node was down. A start that
// detects this does not report the last stop as clean. Records that may be the last copy are set
// aside, and are erased only when the metadata or the operator allows it.
//
// Each directory has its own goroutines, so a failed or hung disk does not stop the others.
//
// # Duties of the caller
//
// A loaded log has a provisional configuration, under which nothing is deleted or compacted. The
// caller must give the log its topic's settings with [log.Log.SetConfig], and must call Dirs.Close.
package logdirs
