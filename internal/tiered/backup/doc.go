// Package backup keeps in the store what a restore needs besides the segments: the topics with their settings, where their logs
// start and end, the committed offsets of groups, and the topic of the schema registry.
//
// Each broker writes one object at intervals, <prefix>gregor/clusters/<id>/broker-<n>.json.gz, with what it knows first-hand: its
// metadata, the logs that it leads, and the groups that it coordinates. So the backup needs no permission and no connection to
// other brokers, and a broker that lags or is cut off cannot replace what the others have written. A reader merges the objects.
//
//	file.go            one object, and its format
//	writer.go          writes the object of a broker
//	next.go            the next object from the last one and what the broker sees; pure
//	load.go            reads the objects of all brokers and clusters
//	merge.go           what they say together; pure
//	schemas.go         the copy of the schemas, which the object of their leader names
//	schemas_writer.go  replaces that copy when they have changed
//	source/            reads the parts of a broker
package backup
