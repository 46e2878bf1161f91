// Package ident has the names and ids by which Kafka identifies topics, partitions and directories.
//
// A name is not an identity: a topic that is deleted and created again has the same name and a new
// id. So state that can outlive a topic is keyed by [TopicIDPartition]. [TopicPartition] is for
// requests, files and output that have only the name.
package ident
