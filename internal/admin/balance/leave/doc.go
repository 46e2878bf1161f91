// Package leave takes nodes, or one log directory, out of a cluster. It uses only Kafka's APIs, and keeps no state outside the
// cluster: each step follows from what the cluster says, so the same task goes on wherever an earlier run has ended.
//
//	task.go        what a caller asks for, and what it is told
//	members.go     the registered brokers and the quorum
//	prepare.go     the steps and the refusals; it changes nothing
//	copies.go      whether the replicas can be copied
//	trash.go       whether the last copy of a deleted topic would go
//	execute.go     the order of the steps
//	cordon.go      keeps new replicas away, and takes that back
//	voters.go      whether the quorum allows it, and the removal of a voter
//	directory.go   what differs for a log directory
//	unregister.go  whether a node has stopped, and its removal
//	request.go     errors and retries
package leave
