// Package tasks copies sealed segments to the remote store, deletes local segments once they are
// copied, and deletes expired remote segments. It corresponds to the writing half of Kafka's
// RemoteLogManager, and is the only code in a broker that deletes the remote segments of topics.
//
// The catalog is the list of remote segments that __remote_log_metadata records.
//
// The work for each partition is divided into steps, which run in separate worker pools:
//   - A survey compares a replica with the catalog, and queues the other steps.
//   - A copy uploads one segment. If the store has lost a segment, a renewal uploads its records
//     again from the local log.
//   - An offload deletes one local segment, after checking that its remote copies are readable.
//   - An expiry raises the log start, and a deletion removes the remote segments that are no longer
//     needed.
//
// A periodic sweep of the catalog handles the partitions of deleted topics.
//
// What to copy and what to delete are pure functions of the catalog and the log (see copiedEnd and
// planDeletion). Each step reads both again, and the package keeps nothing on disk. So a step may
// fail or be killed at any point, and any broker can continue.
//
// A leader raises the log start or deletes segments only after the controller has accepted a
// heartbeat from the leader's broker. So an isolated former leader deletes nothing.
//
// A segment is verified during its upload. If it is damaged, it is uploaded only after it has been
// repaired from another replica.
package tasks
