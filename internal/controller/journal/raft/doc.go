// Package raft replicates the metadata log with go.etcd.io/raft/v3. There is no separate Raft log:
// the library works directly on Kafka's __cluster_metadata-0, which package metalog stores, so a
// change costs one write and one fsync on each node. A record batch is a Raft entry, an epoch is a
// term, and the empty entry that starts a term is stored as a LeaderChange batch.
//
// An [Engine] is a voter. An [Observer] fetches committed batches and does not vote. A [Member] is
// a controller that switches between these roles as the voter set changes. In each role a single
// goroutine, the event loop, owns the files, and other goroutines queue work for it. Start reading
// at eventLoop.step.
//
// # Beyond Raft
//
// Raft assumes that no node forgets what it has synced. Operators break that assumption when they
// replace a disk, restore a backup or reformat a controller. Much of this package protects the
// remaining copies of the metadata in these cases. It uses the following terms.
//
//   - A history is a sequence of committed batches. A leader has another history than this node if
//     it lacks or contradicts a batch that this node knows to be committed. The node refuses to
//     follow that leader; see guard for voters, and leaderCheck for observers.
//   - A joining voter may have lost votes and acknowledgements, and does not vote until it has
//     caught up.
//   - A witness is any node that tells a restarted voter of a committed batch. The voter then
//     avoids electing a candidate that lacks the batch.
//   - A takeover is the phase in which an observer compares a log that it wrote as a voter with the
//     leader's log.
//   - A recovery is a run of gregor recover, which builds a new log with a single voter.
//   - To set the log aside is to keep a copy for the operator before records are replaced.
//
// # Invariants
//
// A voter grants a vote or acknowledges a batch only after syncing it. The controller, as the
// journal.Handler, receives only committed batches, in order, and is told to lead only after it has
// applied the whole log. Offsets are the same on all nodes but Raft indexes are not, so each
// message carries [Offsets].
//
// # Duties of the caller
//
// The caller holds the lock of the log directory, passes the requests of other voters to Handle and
// AnswerApache, and sets Options.Seen to the newest committed batch that the node has seen. It must
// store that value outside the metadata log.
//
// See docs/decisions/0002-raft-index-and-offset.md and 0009-voters-among-themselves.md.
package raft
