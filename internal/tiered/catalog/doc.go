// Package catalog knows which segments the remote store has. It reads and writes the records of __remote_log_metadata, and
// comes to the same segments in the same states as Apache Kafka does. It is pure: no clock, lock, goroutine or file.
//
// Files:
//
//	record.go     the records of the topic, in Kafka's format
//	token.go      the record by which a cluster shows that it is not behind its store
//	text.go       the records as Kafka's tools print them
//	partition.go  which partition of the topic has the records of a partition
//	state.go      the state machine that applies records
//	snapshot.go   a state as bytes
//	trim.go       which records a reader needs
//	view.go       the segments of one partition at one moment
//	lineage.go    which remote records belong to the history of a log
//	newest.go     how far a partition had come whose segments are deleted
//	tree.go       segments by offset, compact, and cheap to copy
//	runs.go       lets a walk pass many segments in one step
//	ids.go        finds a segment by its id
package catalog
