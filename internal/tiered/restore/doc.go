// Package restore implements gregor tiered restore, which recreates topics from the remote store in
// a cluster that lacks them. [Prepare] computes a [Plan], and [Execute] carries it out.
//
// A cluster's objects in the store share a key prefix, and only the cluster that owns the prefix
// may change them. A restore has these steps:
//
//   - Make this cluster the owner of the prefix.
//   - Add the remote segments to __remote_log_metadata, which the code calls the catalog.
//   - Create each topic with its old id, and mark it as unfinished with the setting
//     remote.log.restore. Each leader continues its log after the last remote segment (see package
//     resume).
//   - Commit the group offsets, and end the open transactions.
//   - Remove remote.log.restore.
//
// Every step can be repeated, and the setting shows which topics are unfinished, so a restore keeps
// no state of its own.
//
// An unfinished topic accepts no records and applies no retention, and deleting it leaves its
// objects in the store. If an unclean election has left diverging versions of a log in the store,
// the user selects one by giving a time. Group offsets move to the nearest restored record.
//
// The schema registry's records are restored before any other topic, from the backup that the last
// leader of the schemas topic wrote. They keep their offsets, ids and timestamps, but not their
// headers. NOOP records fill the gaps left by compaction. So the end offset of the schemas topic
// shows where an interrupted restore continues.
//
// A drill is a restore with --read-only, which does not change the owner of the prefix. An obstacle
// is a reason why a plan cannot be executed.
package restore
