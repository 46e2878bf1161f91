// Package group coordinates groups, and stores them and their committed offsets in __consumer_offsets in Kafka's record format.
//
// In a classic group all members form a generation together, and one of them assigns the partitions. In consumer, share and streams
// groups the coordinator assigns, and each member follows at its own pace. These three are called epoch groups here.
//
// [Machine] is the state machine of one partition. [Service] runs one for each partition that this broker leads,
// finds the partition of a group, and returns Kafka's error codes. See [Service] for what the caller must do.
//
// Files:
//
//	service.go, api.go, spread.go                             the methods for request handlers
//	machine.go, event.go, timers.go, jobs.go                  the state machine
//	stalls.go, steps.go                                       time that the event loop lost; work that takes several decisions
//	group.go, member.go, join_order.go, state.go              a classic group, its members, its valid states
//	join.go, sync.go, heartbeat.go, leave.go                  requests of members
//	rebalance.go, protocol.go, static.go                      rebalances, the choice of an assignor, static members
//	commit.go, txncommit.go, fetch.go, offsets.go, expire.go  committed offsets
//	describe.go, delete.go, deleted_topics.go                 requests of administrators
//	trash.go                                                  the offsets of topics in the trash
//	summary.go, figures.go, problems.go                       what metrics read
//	list_partition.go                                         what the backup in the remote tier reads
//	records.go, load.go                                       stored offsets and classic groups; which type a loaded group has
//	epoch_*.go, settings.go, work.go, failure.go              what epoch groups have in common; start with epoch_group.go
//	topic_changes.go                                          which topics have changed lately
//	consumer_*.go, share_*.go, streams_*.go                   what each kind adds
//	consumer_{regex,held,match,sweep}.go                      regular expressions, heartbeats that wait for them, their jobs
//	migrate_*.go                                              between the classic and the consumer protocol
package group
