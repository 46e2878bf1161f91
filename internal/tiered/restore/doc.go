// Package restore implements gregor tiered restore, which recreates topics from the remote store in
// a cluster that lacks them. [Prepare] computes a [Plan], and [Execute] carries it out.
//
// A restore takes the prefix over, adds the segments to the catalog, and creates each topic with
// its old id and the setting remote.log.restore. The leaders then continue after the last segments
// (see package resume). Once the group offsets are committed and the open transactions are ended,
// the restore removes that setting. Every step can be repeated, and the setting marks the
// unfinished topics, so a restore keeps no state of its own.
//
// An unfinished topic accepts no records and applies no retention, and deleting it leaves its
// objects in the store. If an unclean election has left several histories, the user selects a
// history by time. Group offsets move to the nearest restored record.
//
// The schema registry's records are restored before any other topic, from the copy of their last
// leader. They keep their offsets, ids and timestamps, but not their headers, and NOOP records fill
// the gaps left by compaction. So the end offset of the schemas topic shows where an interrupted
// restore continues.
//
// A drill is a restore with --read-only, which leaves the prefix to its owner. An obstacle is a
// reason why a plan cannot be executed.
package restore
