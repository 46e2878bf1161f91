// Package share delivers the records of share groups (KIP-932) from the partitions that this broker
// leads. Start at [Session.Fetch] and [Session.Acknowledge].
//
// A share partition is the state of one group in one partition. Its records in flight are tracked
// by a state machine called the window (package flight). This package reads the records from the
// log, and stores the window's changes at the share coordinator (package sharestate).
//
// # How a record is delivered
//
//  1. The group coordinator asks the share coordinator to initialize the share partition, and then
//     assigns it to consumers.
//  2. On the first ShareFetch the partition's leader loads the share partition from the share
//     coordinator. It scans the headers of the next batches, locks their records in the window, and
//     copies the batches into the response.
//  3. An acknowledgement changes the window in memory. The share partition's goroutine sends all
//     pending changes to the share coordinator together, which is called a round. The consumer is
//     answered when that round has ended.
//  4. A record that is rejected or delivered too often is dead. If the group has a dead-letter
//     queue (KIP-1191), a record about it, called a letter, is written to that topic.
//
// # Invariants
//
// An acknowledgement is confirmed only after the share coordinator has committed it. Locks are not
// stored, so a new leader delivers all unacknowledged records again. If the stored state was reset
// or deleted, the share partition is dropped and loaded again. A broker that resets or deletes the
// state must call [Manager.StateChanged].
//
// The lock order is source.mu, partition.mu, Session.mu. Manager.mu is never held together with any
// of them. partition.mu is held while the local log is read, but never while waiting for the remote
// tier.
package share
