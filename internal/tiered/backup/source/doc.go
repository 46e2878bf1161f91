// Package source reads what the backup in the remote tier needs from the parts of one broker.
//
//	source.go   the topics and the logs
//	groups.go   the offsets of the groups
//	schemas.go  the topic of the schema registry
package source
