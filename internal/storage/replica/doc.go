// Package replica manages this broker's replicas: their roles, in-sync replicas (ISR) and high
// watermarks, and the requests that wait for a commit or for new records.
// docs/reference/replication.md describes the behaviour that users see.
//
// A [Manager] applies each metadata image: it creates and deletes logs, and gives each [Partition]
// its role as leader or follower. A role is an immutable value that is replaced as a whole, so a
// read never waits for an append. A leader moves the high watermark, and proposes ISR changes to
// the controller. A follower applies the responses that package fetcher receives from the leader.
// Start reading at [Manager.Publish], Partition.takeRole and leader.nextHighWatermark.
//
// # Invariants
//
//   - Every replica that the controller may elect cleanly contains all records below the high
//     watermark.
//   - A committed record of acks=all is on two brokers, or on this broker's disk (only_copy.go).
//   - No append or truncation of one role happens after the next role has begun.
//   - A missing log is replaced by an empty one only if a leader on another broker can refill it,
//     or after an unclean election.
//   - A follower that truncates possibly committed records keeps them in separate files.
//   - Once the first metadata image is applied, code that serves several log directories never
//     waits without limit for one disk.
//
// # What callers owe
//
// A request that waits for a commit or for new records ([Waiter]) registers a callback. The
// callback runs on the goroutine that caused the event, so it must not block. Partition.epochMu may
// be held, so the callback must not append to a [CoordinatorLog]. A caller that serves partitions
// on several disks must use [OnDisk], so that one hung disk does not block the others.
//
// The lock order is Manager.publishing, Manager.lockReplica, Partition.futureMu, Partition.epochMu,
// Partition.roleMu, moves.mu or leader.mu, and then the locks of the log.
//
// # Vocabulary
//
//   - A log is lost if the replica may have had records, but its files cannot be found.
//   - A hole is a range of offsets whose segment files were removed by hand.
//   - To set records aside is to take them out of the log, but keep them in files that an operator
//     can recover.
//   - The trash keeps the logs of a deleted topic for a while. A comeback is the restore of a topic
//     from the trash.
//   - A departure is the controller's record that a replica has left the ISR.
//   - A future log is the copy that a move to another log directory builds. The switch replaces the
//     log with that copy.
//   - A disk hangs if its system calls do not return.
//   - An Inline Manager starts no goroutines. A simulation drives it step by step.
package replica
