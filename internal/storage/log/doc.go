// Package log stores the records of partitions in Apache Kafka's directories and files: segments (.log) with their offset, time
// and transaction indexes, producer snapshots, leader epochs and partition metadata; and for the log.dirs of a node the lock, the
// checkpoints and the marker of a clean shutdown.
//
// Log is one partition. Its caller is the replica, which decides who may append, and moves the high watermark. Reads and appends may
// come from any goroutine. Appends to one log exclude each other; reads do not wait. A Slice that Read returned keeps its file open,
// even a deleted one, until it is closed.
//
// Dirs holds all logs of one node, and does the background work: flushes, retention, checkpoints, delayed deletion. Retention and
// compaction leave a loaded log alone until it has its topic's settings, see Config.Provisional.
//
// # After a crash
//
// An append that has returned survives the end of the process. After a power failure the log has all records that a flush covered
// (flush.messages, flush.ms, Log.Flush), and the records after them up to some point, without holes. Apache Kafka guarantees the
// same; other replicas have the rest.
//
// An append that was interrupted, or that failed with the disk, may be in the log after the next start or not, as with Apache Kafka.
// Its producer sends it again, and an idempotent producer gets the offsets of the first time. An interrupted truncation may have to
// be repeated. But the first start decides: records that it finds stay, and records that it removes do not return after a later power
// failure. See recover_sync.go.
//
// # After a mistake of the operator
//
// Directories may have been removed, copied or restored while the node was down. Then its stop does not count as clean
// (dirs_last_run.go), and a log that is gone is known to be missing (dirs_missing.go), as are segments (recover_removed.go). Records
// that may be the last copy are set aside and not erased: stray logs, second copies of a partition, and committed records that a
// truncation removes.
//
// # Files
//
//	file_*       what is on disk, each with its format: indexes, producer snapshots, checkpoints, meta.properties, names
//	log          Log, one partition; options.go and config.go: what it is opened with, and the topic's settings
//	segment_*    one .log file with its indexes: reading, rolling, deleting
//	append_*     from a producer's or a leader's batches to the active segment
//	read_*       by offset or by time, and sendfile; read_aborted.go: the aborted transactions of a range
//	             read_check.go: the check of batches before they are served; read_gauge.go: exact bytes for a waiting fetch
//	producer_*   idempotence and transactions; epochs.go: leader epochs
//	flush_*      fsync, shared by the appends that wait for it; flush_pieces.go: large files, without holding up the disk
//	recover_*    what a start does after a crash; truncate*: what a follower does after a change of the leader, and what it keeps
//	retention*   deletion of old records, and timestamps in the future that block it
//	remote*      tiered storage: remote_start.go: a log that starts below its first segment; segments for copying, local retention,
//	             a replica that continues after remote records, indexes and slices that are bytes
//	clean_*      compaction, with package cleaner
//	damage_*     flipped bits: found, never served, remembered, repaired from another replica
//	             damage_verify.go: why a change during a read is not taken for damage
//	dirs_*       all logs of a node: locking, loading, and what goes on in the background; logs that are missing, stray or there twice
//	             dirs_scrub.go: the scrub; dirs_problems.go: what is wrong, for package health
//	             dirs_hung.go: disks that hang; dirs_names.go: a lock for each log; dirs_choose.go: the directory of a new log
//	             dirs_case.go: topics whose names differ only in upper and lower case
//	hole_*       fetching the segments that were removed by hand
//	setaside*    directories that are kept but not served, and their removal; summary.go: what one holds
//	inspect      what the directory of a partition says, for a recovery
//	vfs          the file system as an interface
package log
