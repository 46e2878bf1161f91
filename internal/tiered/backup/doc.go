// Package backup saves in the remote store what a restore needs besides the segments: topics and
// their settings, the start and end offsets of logs, the offsets and settings of groups, and the
// schema registry's topic.
//
// Each broker saves only local state: its metadata, the logs that it leads, and the groups that it
// coordinates. So the backup needs no permissions and no connections to other brokers, and a
// lagging or isolated broker cannot overwrite the backup of another broker. A reader merges one
// [File] from each broker.
//
// The package uses these terms:
//   - A generation is an immutable version of a broker's file. It allows a restore to an earlier
//     time.
//   - A [Loss] records that a new leader lacks data that the backup had. It keeps older generations
//     from being deleted.
//   - A shard is one partition of __consumer_offsets.
//
// Below <prefix>gregor/, each broker writes these objects:
//
//	clusters/<id>/broker-<n>.json.gz   the latest file, replaced at each interval
//	clusters/<id>/schemas-<n>-...      copies of the schemas topic, which files refer to
//	clusters/<id>/kept-schemas-<n>-... second copies from release 0.4.0, no longer written
//	generations/<id>/broker-<n>/...    generations and losses, never overwritten
//
// Start with [Writer.Run] and [Read].
package backup
