// Package sharestate is the share coordinator (KIP-932). For each share group and partition it stores, in __share_group_state, where
// delivery goes on and what became of the records after that. Group coordinators create and delete this state. Partition leaders read
// and write it.
//
// Files:
//
//	state.go    the state of a share partition, and how a write is merged into it
//	machine.go  the state machine of one partition of __share_group_state
//	write.go    writes and snapshots as records, for a state of any size
//	service.go  the partitions that this broker leads, and the deletion of their old records
//	wire.go     events as requests between brokers
package sharestate
