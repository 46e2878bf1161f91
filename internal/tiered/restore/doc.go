// Package restore makes topics again from the remote store, in a cluster that does not have them: gregor tiered restore.
//
// A restore takes the prefix over, writes the segments to the catalog, and creates each topic with its old id and the setting
// remote.log.restore. The leaders then continue after the last segments (package resume). When the offsets of the groups are
// committed and open transactions are ended, it removes the setting. Every step can be repeated, and the setting says which
// topics are unfinished, so the restore keeps no state of its own.
//
// The records of the schema registry are written before any topic is created. They keep their offsets, so the end of their topic says
// where to go on.
//
// They keep their ids and times too, but no headers, and NOOP records fill the gaps of compaction. The copy of the last leader is used.
//
// An unfinished topic takes no records and has no retention, and deleting it leaves its objects in the store. After an unclean election,
// the user chooses a history by its time. The offsets of groups move to the nearest restored record.
//
//	plan.go       what a restore does, and what is missing afterwards
//	survey.go     reads the store and the cluster
//	choose.go     which topics are restored; pure
//	earlier.go    the topics and segments of an earlier time
//	losses.go     what the old cluster had lost, so that the user must choose a time
//	leftovers.go  what a drill has left in the cluster, and would cost records after a takeover
//	segments.go   which segments make up a partition; pure
//	objects.go    reads the manifest and the indexes of a segment
//	partition.go  the history that a partition gets
//	gaps.go       segments that the store should have, and lacks
//	settings.go   the settings of a new topic, and what its retention will delete
//	inherited.go  the defaults of the old cluster that it keeps
//	group_settings.go  the settings of groups
//	groups.go     the offsets of groups; pure
//	schemas.go    plans and restores the topic of the schema registry
//	history.go    its records, and which copy of them is restored; pure
//	schema_ids.go the ids that new schemas skip
//	takeover.go   makes the cluster the owner of the prefix
//	claim.go      a takeover without a restore
//	execute.go    the steps that change the cluster
package restore
