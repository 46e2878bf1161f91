// Package backup keeps in the store what a restore needs besides the segments: the topics with their settings, where their logs
// start and end, the offsets and settings of groups, and the topic of the schema registry.
//
// Each broker saves what it knows first-hand: its metadata, the logs that it leads, and the groups that it coordinates. So the backup
// needs no permission and no connection to other brokers, and a broker that lags or is cut off cannot replace what the others have
// written. A reader merges one file of each broker. Below <prefix>gregor/ a broker has
//
//	clusters/<id>/broker-<n>.json.gz   its latest file, which it replaces at each interval
//	clusters/<id>/schemas-<n>-...      the copies of the schemas that its files name
//	clusters/<id>/kept-schemas-<n>-... the same again, where a rollback does not delete them
//	generations/<id>/broker-<n>/...    a generation for each change of its file, and its losses; never written over
//
// The files of the package:
//
//	file.go               the file of one broker, and its format
//	generation.go         the key of a generation, and which one counts at a time
//	loss.go               what a leader lacks of the backup of the one before it; pure
//	thin.go               which generations are kept; pure
//	next.go               the next file from the last one and what the broker sees; pure
//	writer.go             writes the latest file of a broker
//	generation_writer.go  adds generations and losses, and deletes old ones
//	load.go               reads the latest files of all brokers and clusters
//	earlier.go            reads those of an earlier time
//	merge.go              what they say together; pure
//	schemas.go            the copy of the schemas, which the file of their leader names
//	schemas_writer.go     makes a new copy when they have changed
//	older.go              recognizes the file of an older release
//	source/               reads the parts of a broker
package backup
