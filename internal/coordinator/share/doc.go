// Package share delivers the records of share groups (KIP-932) from the partitions that this broker leads.
//
// A consumer acquires records for a time, and acknowledges each. Package flight decides what becomes of them. This package reads the log
// for it, and stores its changes at the share coordinator. An acknowledgement is confirmed when it is stored.
//
// Lock order: source.mu, partition.mu, Session.mu. Manager.mu is held with none of them. partition.mu is held while the log is read, but
// never while somebody waits for the remote tier.
//
// Files:
//
//	manager.go     the share partitions and sessions of this broker
//	session.go     a consumer's session, and its acknowledgements
//	fetch.go       its long poll; source.go: the quiet partitions that it leaves out
//	partition.go   a share partition: its rounds and timers
//	stored.go      its state at the share coordinator: loading, storing, comparing, new leader epochs
//	notice.go      tells leaders that the stored state was reset or deleted
//	read.go        from the log to the consumer
//	deadletter.go  the dead-letter queue (KIP-1191): when to try again, and when to give records up
//	               deadletter_queue.go: its settings and errors; deadletter_read.go: the records; deadletter_write.go: their letters
//	problems.go    groups that wait or lose dead letters, for package health
//	remote.go      requests to share coordinators and partition leaders, here or on other brokers
//	               list_offsets.go: the offsets of whole topics, for metrics and the changelogs of streams groups
//	               missing_state.go: which partitions of a group have lost their state
//
// # How a record is delivered
//
//  1. The group coordinator has the share coordinator create the partition's state unless it has one, and then assigns the
//     partition.
//  2. broker/78_share_fetch.go calls share at the partition's leader, which loads that state. It reads the headers of the next
//     batches, share/flight locks their records, and the batches are copied into the response.
//  3. An acknowledgement changes the state in memory. The consumer is answered when the share coordinator has committed the
//     change.
//  4. A broker that resets or deletes the state tells the leader, which compares its own with the share coordinator's
//     (coordinator/share/notice.go).
package share
