// Package cluster is what the console knows of a cluster. It learns all of it as an ordinary Kafka client of one user.
//
// Requests go to one named broker, and are not sent elsewhere when it fails: a page must show a dead broker, not wait for it.
//
// Where things are:
//
//	client.go    connections, requests and errors
//	state.go     brokers and topics, kept for a moment
//	flow.go      which partitions get records, and how fast
//	disks.go     log directories, and the sizes of partitions
//	offsets.go   offsets and producers of partitions
//	groups.go    groups of all types, and their members
//	lag.go       the offsets of a group, and its lag over time
//	readings.go  all groups at once: which reads what
//	records.go   reading records within a budget, and deleting them
//	moves.go     the way to the cluster for plans and runs, which do go elsewhere when a broker fails
package cluster
